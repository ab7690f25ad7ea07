"""Makes an installed tool independent of the system: adds the libraries that it loads, and the licences of all that it contains.

Usage: bundle.py PREFIX LIBRARIES TOOLS DEBIAN

LIBRARIES and TOOLS are conda environments, with the libraries to add and with those of the build. DEBIAN has unpacked Debian packages.
scripts/archive calls this program.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
GLIBC = re.compile(r"(ld-linux-x86-64|lib(c|m|dl|pthread|resolv|rt))\.so\.\d+")
# The packages of TOOLS that are compiled into the programs.
COMPILED_IN = ("fmt", "nlohmann_json", "libstdcxx-devel_linux-64", "libgcc-devel_linux-64")
# Several packages only refer to these texts.
COMMON_LICENCES = ("Apache-2.0", "GPL-2", "GPL-3", "LGPL-2.1", "LGPL-3")
NOTICE = """zkr is licensed under the Apache License 2.0; see LICENSE. It contains or loads the following packages, whose licences are in
the directory licences. conda-forge and Debian publish the build recipes and the origin of the sources under these names and versions.
You can replace each library in lib/zkrecipes with a compatible build of your own.

"""


def is_binary(file: Path) -> bool:
    return file.is_file() and file.read_bytes().startswith(b"\x7fELF")


def add_libraries(prefix: Path, directories: list[Path]) -> set[str]:
    """Copies all libraries but glibc that the binaries need, makes the binaries find them, and returns their names."""
    target = prefix / "lib/zkrecipes"
    added: set[str] = set()
    pending = list(filter(is_binary, prefix.rglob("*")))
    while pending:
        binary = pending.pop()
        for name in subprocess.check_output(["patchelf", "--print-needed", binary], text=True).split():
            if name in added or GLIBC.fullmatch(name):
                continue
            source = next((directory / name for directory in directories if (directory / name).exists()), None)
            if source is None:
                sys.exit(f"{binary.name} needs {name}, which no package provides; add its package to scripts/archive")
            shutil.copyfile(source, target / name)
            added.add(name)
            pending.append(target / name)
        subprocess.run(["strip", "--strip-unneeded", binary], check=True)
        subprocess.run(["patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/{os.path.relpath(target, binary.parent)}", binary], check=True)
    return added


def packages_of(environment: Path) -> list[dict[str, Any]]:
    return [json.loads(file.read_bytes()) for file in sorted(environment.glob("conda-meta/*.json"))]


def add_conda_licence(package: dict[str, Any], licences: Path) -> str:
    """Returns the package's line in the list of contents."""
    source = Path(package["extracted_package_dir"])
    found = [directory for directory in (source / "info/licenses", source / "share/licenses") if directory.is_dir()]
    # The packages of GCC share one text, which libstdcxx provides.
    if not found and "GCC-exception" not in package["license"]:
        sys.exit(f"the package {package['name']} has no licence file in {source}")
    for directory in found:
        shutil.copytree(directory, licences / package["name"], dirs_exist_ok=True)
    return f"{package['name']} {package['version']} (conda-forge, build {package['build']}): {package['license']}\n"


def add_debian_licence(name: str, version: str, debian: Path, licences: Path) -> str:
    """Returns the package's line in the list of contents."""
    (licences / name).mkdir()
    shutil.copy(debian / "usr/share/doc" / name / "copyright", licences / name)
    return f"{name} {version} (Debian)\n"


def main() -> None:
    prefix, libraries, tools, debian = map(Path, sys.argv[1:])
    files = {f"lib/{name}" for name in add_libraries(prefix, [libraries / "lib", debian / "usr/lib/x86_64-linux-gnu"])}
    packages = [one for one in packages_of(libraries) if files.intersection(one["files"])]
    packages += [one for one in packages_of(tools) if one["name"] in COMPILED_IN]

    licences = prefix / "licences"
    lines = [add_conda_licence(package, licences) for package in packages]
    for name, version in map(str.split, (debian / "versions").read_text("utf-8").splitlines()):
        lines.append(add_debian_licence(name, version, debian, licences))
    for name in COMMON_LICENCES:
        shutil.copy(Path("/usr/share/common-licenses", name), licences)
    shutil.copy(ROOT / "LICENSE", prefix)
    (prefix / "NOTICE").write_text(NOTICE + "".join(sorted(lines)), "utf-8")


if __name__ == "__main__":
    main()
