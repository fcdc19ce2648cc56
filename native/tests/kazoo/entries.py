"""Everything that a caller can ask a server or `zebu lab` for. The lists are read from the source code, so a test that
needs a case for each entry fails when one is added."""

import pathlib
import re

ROOT = pathlib.Path(__file__).parents[3]
ADMIN = "native/server/src/monitoring/admin"
LAB = "native/commands/src/lab"


def found(file: str, pattern: str) -> list[str]:
    """The matches in a Rust file, without its tests. There must be one, or the code has moved."""
    code = (ROOT / file).read_text().split("#[cfg(test)]")[0]
    matches = re.findall(pattern, code, re.MULTILINE)
    assert matches, f"nothing in {file} matches {pattern}; adapt {__file__}"
    return matches


def value_of(text: str) -> str:
    """The value of a string literal, or of a constant such as `events::NAME`."""
    if text.startswith('"'):
        return text.strip('"')

    module, name = text.split("::")[-2:]
    files = [f"{folder}/{module}.rs" for folder in (ADMIN, f"{ADMIN}/..", "core/live/src")]
    [file] = [file for file in files if (ROOT / file).exists() and f"const {name}:" in (ROOT / file).read_text()]
    return found(file, rf'const {name}: &str = "(.*)";')[0]


def opcodes() -> dict[str, int]:
    return {name: int(code) for code, name in found("core/protocol/src/wire/op.rs", r'^ +\w+ = (-?\d+), "(\w+)";')}


def words() -> list[str]:
    of_apache = found("native/server/src/config_file/words.rs", r'"(\w{4})"')
    own = found("native/server/src/monitoring/four_letter/mod.rs", r"bytes == ([\w:]+)\.as_bytes\(\)")
    own += found("native/server/src/ports/client_port/connection/opening.rs", r"word == ([\w:]+)\.as_bytes\(\)")
    return of_apache + [value_of(word) for word in own]


def commands() -> list[str]:
    of_apache = found(f"{ADMIN}/commands.rs", r'Command::\w+ => &\["(\w+)"')
    for_live = found(f"{ADMIN}/live.rs", r'\("(\w+)", LiveCommand::\w+\)')
    others = found(f"{ADMIN}/mod.rs", r'\b(?:name|command) == (?:Some\()?("\w+"|[\w:]+)')
    return of_apache + for_live + [value_of(name) for name in others]


def lab_routes() -> list[str]:
    """`files` stands for the page and all that it loads."""
    routes = found(f"{LAB}/routes.rs", r'"/live/(\w+)"')
    questions = found(f"{LAB}/questions/mod.rs", r'"(\w+)"(?= =>| \|)')
    return [*routes, *questions, "files"]


def all_entries() -> set[str]:
    """Names such as `request getData`, `word srvr`, `command snapshot` and `lab tree`."""
    kinds = {"request": list(opcodes()), "word": words(), "command": commands(), "lab": lab_routes()}
    return {f"{kind} {name}" for kind, names in kinds.items() for name in names} | {"port metrics"}
