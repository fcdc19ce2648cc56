"""Builds the shell and the tests of Apache's C client with TLS, which Debian's package lacks.

    build_c_client.py FOLDER    writes FOLDER/cli_mt and FOLDER/zktest

The class path of Apache's server, which has the generator of the protocol's code, is in APACHE_CLASS_PATH.
"""

import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = "http://deb.debian.org/debian/pool/main/z/zookeeper/zookeeper_3.8.0.orig.tar.gz"
SHA256 = "b0c5684640bea2d8bd6610b47ff41be2aefd6c910ba48fcad5949bd2bf2fa1ac"

# What the client's own build finds on Linux.
FEATURES = """ARPA_INET_H GETCWD GETHOSTNAME GETLOGIN GETPWUID_R GETUID NETDB_H NETINET_IN_H POLL STRING_H SYS_SOCKET_H
    SYS_TIME_H SYS_UTSNAME_H UNISTD_H"""
FLAGS = ["-w", "-DTHREADED", "-DHAVE_OPENSSL_H", "-DZOO_IPV6_ENABLED", "-DUSE_STATIC_LIB", "-I.", "-Iinclude", "-Isrc"]
# OpenSSL 3 no longer has this function, whose result is only logged.
FLAGS += ["-DFIPS_mode()=0"]
LIBRARY = "zookeeper zk_log zk_hashtable recordio addrvec mt_adaptor hashtable/hashtable hashtable/hashtable_itr"
LINKED = ["-lssl", "-lcrypto", "-lpthread", "-lm"]
# The tests that need a running server, and what they use.
TESTS = "TestDriver TestClient TestMulti Util ThreadingUtil MocksBase ZKMocks LibCMocks LibCSymTable PthreadMocks"
OVER_TLS = "-Wl,--wrap=zookeeper_init,--wrap=zookeeper_init2,--wrap=zookeeper_init_ssl"


def run(*command: str | pathlib.Path) -> None:
    subprocess.run(command, check=True)


def unpack(home: pathlib.Path) -> pathlib.Path:
    """Returns the folder of the client."""
    archive = home / "source.tar.gz"
    run("/usr/lib/apt/apt-helper", "download-file", SOURCE, archive, f"SHA256:{SHA256}")
    run("tar", "--extract", "--strip-components=1", "--file", archive, "--directory", home)
    return home / "zookeeper-client/zookeeper-client-c"


def build_library(home: pathlib.Path) -> list[str]:
    """Returns the object files."""
    protocol = home / "zookeeper-jute/src/main/resources/zookeeper.jute"
    run("java", "-cp", os.environ["APACHE_CLASS_PATH"], "org.apache.jute.compiler.generated.Rcc", "-l", "c", protocol)

    defines = [f"HAVE_{name} 1" for name in FEATURES.split()] + ["POLL_NFDS_TYPE nfds_t", 'PACKAGE_STRING "C client"']
    pathlib.Path("config.h").write_text("".join(f"#define {line}\n" for line in defines))

    files = ["zookeeper.jute.c", *(f"src/{name}.c" for name in LIBRARY.split())]
    run("cc", "-c", *FLAGS, *files)
    return [pathlib.Path(file).with_suffix(".o").name for file in files]


def main() -> None:
    home = pathlib.Path(sys.argv[1]).resolve()
    home.mkdir(parents=True, exist_ok=True)
    os.chdir(unpack(home))
    library = build_library(home)
    run("cc", *FLAGS, "src/cli.c", *library, *LINKED, "-o", home / "cli_mt")

    run("cc", "-c", *FLAGS, HERE / "over_tls.c")
    tests = [*(f"tests/{name}.cc" for name in TESTS.split()), "over_tls.o", '-DZKSERVER_CMD="sh control.sh"']
    wrappers = ["@tests/wrappers.opt", "@tests/wrappers-mt.opt", OVER_TLS]
    run("c++", *FLAGS, "-include", "ctime", *tests, *library, *wrappers, "-lcppunit", *LINKED, "-o", home / "zktest")


if __name__ == "__main__":
    main()
