#!/usr/bin/env python3
"""Checks that a program that was linked with the shared libraries of OLD_BUILD also runs with those of NEW_BUILD.

Usage: compare_abi.py OLD_INCLUDE_DIRECTORY OLD_BUILD NEW_BUILD

The libraries also export their internals. This script compares only the functions that the public headers declare without defining them,
including those of zkr::detail, and only the types that they define. Additions are allowed.
It needs debug information in both builds, abigail-tools and universal-ctags.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ABIDIFF = ["abidiff", "--leaf-changes-only", "--no-added-syms", "--no-default-suppression", "--fail-no-debug-info"]
ABIDIFF_ERROR_BIT = 1
# A removed or changed function, or a changed type, with the lines that are indented below it.
CHANGE = re.compile(r"^( *)(?:\[[DC]\] |(?<! ))'(?P<subject>[^']*)'.*\n(?:\1 .*\n)*", re.MULTILINE)


def tags(include: Path) -> Iterator[dict[str, str]]:
    command = ["ctags", "--output-format=json", "-R", "--languages=C++", "--langmap=C++:.hpp", "--kinds-C++=cdefgmnpstuv",
               "--fields=+aKSstn", "--fields-C++=+{template}{properties}", "--sort=no", "-f", "-", "zkrecipes"]
    for line in subprocess.run(command, cwd=include, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines():
        yield {"scope": ""} | json.loads(line)


def public_subjects(include: Path) -> re.Pattern[str]:
    functions, types = set(), set()
    for one in tags(include):
        name = re.escape(re.sub(r"operator (?=\W)", "operator", f"{one['scope']}::{one['name']}"))
        if one["kind"] in ("class", "struct", "enum"):
            types.add(name)
        elif one["kind"] == "prototype" and "template" not in one and not re.search("default|delete", one.get("properties", "")):
            functions.add(name)
    return re.compile(rf"^(?:function|method) (?:.* )?(?:{'|'.join(functions)})\(|^(?:class|struct|enum) (?:{'|'.join(types)})(?:[< ]|$)")


def main(include: Path, old_build: Path, new_build: Path) -> int:
    # abidiff's own suppressions would also hide the change of a public class that points to a changed private one.
    public = public_subjects(include)
    failed = False
    for old in sorted(old_build.rglob("libzkrecipes*.so")) or sys.exit(f"{old_build} has no shared libraries"):
        new = next(new_build.rglob(old.name), None) or sys.exit(f"{new_build} has no {old.name}")
        done = subprocess.run([*ABIDIFF, old, new], stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode < 0 or done.returncode & ABIDIFF_ERROR_BIT:
            sys.exit(f"abidiff could not compare {old} with {new}; its exit status was {done.returncode}")
        breaks = [change[0] for change in CHANGE.finditer(done.stdout) if public.match(change["subject"])]
        breaks += re.findall(r"^SONAME changed.*\n", done.stdout, re.MULTILINE)
        print(f"{old.name}: {'the ABI has changed' if breaks else 'compatible'}", *breaks, sep="\n", flush=True)
        failed |= bool(breaks)
    return int(failed)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    sys.exit(main(*map(Path, sys.argv[1:])))
