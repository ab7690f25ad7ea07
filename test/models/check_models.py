#!/usr/bin/env python3
"""Checks the Promela models in this directory with Spin. cases.toml lists the cases, and README.md explains them."""
import argparse
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
MODELS = tomllib.loads((HERE / "cases.toml").read_text())
# For each verdict: the verifier's options, which hide the other kind of error, and the output that confirms the verdict.
VERDICTS: dict[str, tuple[list[str], str]] = {
    "holds": ([], r"errors: 0\n"),
    "fails": (["-E"], r"pan:1: assertion violated (?!- invalid array index)"),
    "leaves_znode": (["-A"], r"pan:1: invalid end state"),
}
INCOMPLETE = r"max search depth too small|Search not completed|out of memory"


def run(command: list[str], directory: str) -> str:
    done = subprocess.run(command, cwd=directory, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        sys.exit(f"{' '.join(command)} failed:\n{done.stdout}")
    return done.stdout


def switches_in(text: str) -> set[str]:
    return set(re.findall(r"\bNO_[A-Z_]+", text))


def macros_of(model: str, case: str, deep: bool) -> list[str]:
    table, source = MODELS[model], (HERE / f"{model}.pml").read_text()
    values = dict.fromkeys([*switches_in(source), *table.get("options", [])], "0")
    for word in f"{table['quick']} {table.get('deep', '') if deep else ''} {case}".split():
        name, _, value = word.partition("=")
        if not re.search(rf"\b{re.escape(name)}\b", source):
            sys.exit(f"{model}.pml has no macro {name}; check its spelling")
        values[name] = value or "1"
    return [f"-D{name}={value}" for name, value in values.items()]


def verify(model: str, case: str, options: list[str], deep: bool, trace: bool = False) -> str:
    """Returns the verifier's output. With `trace`, it searches breadth first, and adds the steps that lead to an error."""
    spin = ["spin", *macros_of(model, case, deep)]
    with tempfile.TemporaryDirectory() as directory:
        shutil.copy(HERE / f"{model}.pml", directory)
        run([*spin, "-a", f"{model}.pml"], directory)
        run(["gcc", "-w", "-O2" if deep else "-O0", "-DSAFETY", "-DMEMLIM=4096", *(["-DBFS"] if trace else []), "-o", "pan", "pan.c"],
            directory)
        output = run(["./pan", "-n", *(["-m10000000", "-w25"] if deep else ["-m200000", "-w20"]), *options], directory)
        if trace and Path(directory, f"{model}.pml.trail").exists():
            output += run([*spin, "-t", "-p", f"{model}.pml"], directory)
        return output


def check(model: str, deep: bool) -> bool:
    table = MODELS[model]
    untested = switches_in((HERE / f"{model}.pml").read_text()) - switches_in(" ".join(table["fails"] + table.get("leaves_znode", [])))
    if untested:
        sys.exit(f"{model}: no case fails with {', '.join(sorted(untested))}; add one to cases.toml")
    all_right = True
    for verdict, (options, expected) in VERDICTS.items():
        for case in table.get(verdict, []):
            holds = verdict == "holds"
            output = verify(model, case, options, deep and holds)  # An error within the quick bounds needs no deeper search.
            states = re.search(r"(\S+) states, stored", output)
            if states and re.search(expected, output) and not (holds and re.search(INCOMPLETE, output)):
                print(f"{model:11} {verdict:13} {float(states[1]):11,.0f} states  {case}", flush=True)
            else:
                print(f"ERROR: Spin does not confirm '{verdict}' for the case '{case}' of {model}:\n{output}", flush=True)
                all_right = False
    return all_right


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="*", metavar="MODEL", help=f"one of {', '.join(MODELS)} (default: all)")
    parser.add_argument("--deep", action="store_true", help="use the deep bounds, which take minutes and up to 4 GB")
    parser.add_argument("--trace", metavar="MACROS", help="run only this case, such as NO_MARGIN, and print the shortest path to an error")
    given = parser.parse_args()
    if unknown := set(given.models) - set(MODELS):
        parser.error(f"there is no model {', '.join(sorted(unknown))}; choose from {', '.join(MODELS)}")
    if not shutil.which("spin"):
        sys.exit("spin is not installed; run scripts/setup")
    if given.trace is None:
        return 0 if all([check(model, given.deep) for model in given.models or MODELS]) else 1
    if len(given.models) != 1:
        parser.error("--trace needs exactly one MODEL")
    print(verify(given.models[0], given.trace, [], given.deep, trace=True))
    return 0


if __name__ == "__main__":
    sys.exit(main())
