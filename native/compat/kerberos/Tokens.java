import java.util.Base64;
import java.util.Map;
import java.util.Scanner;
import javax.security.sasl.Sasl;

/** Answers one GSSAPI token per line, with mutual authentication. Arguments: SERVICE AUTHORIZATION_ID. */
public class Tokens {
    public static void main(String[] args) throws Exception {
        var options = Map.of(Sasl.SERVER_AUTH, "true");
        var client = Sasl.createSaslClient(new String[] {"GSSAPI"}, args[1], args[0], "localhost", options, null);
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            byte[] token = client.evaluateChallenge(Base64.getDecoder().decode(lines.nextLine()));
            System.out.println(token == null ? "" : Base64.getEncoder().encodeToString(token));
        }
    }
}
