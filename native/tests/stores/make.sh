#!/bin/sh
# Makes the stores in this folder, so that the tests need no Java. Their keys are public and only for tests.
# The certificates are self-signed and have only a common name, as in Apache's manual.
set -eu
cd "$(dirname "$0")"
export LC_ALL=C.UTF-8
rm -f ec.jks rsa.p12 trust.jks trust.p12

key() {
    store=$1 password=$2
    shift 2
    keytool -genkeypair -keystore "$store" -storepass "$password" -keypass "$password" \
        -dname "CN=127.0.0.1,O=$store" -startdate 2020/01/01 -validity 36500 "$@"
    certificate=$(keytool -exportcert -rfc -keystore "$store" -storepass "$password")
    for trust in JKS:trust.jks PKCS12:trust.p12; do
        echo "$certificate" |
            keytool -importcert -noprompt -alias "$store" -storetype "${trust%:*}" -keystore "${trust#*:}" -storepass password
    done
}

key ec.jks pässword -storetype JKS -keyalg EC -groupname secp256r1
# With the encryption of Java 8: 3DES and RC2.
key rsa.p12 password -storetype PKCS12 -keyalg RSA -keysize 2048 -J-Dkeystore.pkcs12.legacy

# Without extensions, OpenSSL 3.0 makes a certificate of version 1. Later versions need -x509v1.
openssl req -x509 -config /dev/null -newkey ed25519 -nodes -subj /CN=old -days 36500 \
    -keyout version1.pem -out version1.pem
