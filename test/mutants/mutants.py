#!/usr/bin/env python3
"""Mutants: known protections, removed one at a time. See mutants.toml and README.md beside it.

mutants.py check ROOT            every piece of code of the list stands exactly once where the list says
mutants.py prepare ROOT COPY     a copy of the tree with all mutants in it
mutants.py run COPY [NAME...]    runs what may notice, for each (or the named), and prints a table
mutants.py first COPY [NAME...]  the same, but goes on to the next as soon as a simulation has noticed one
mutants.py list                  their names, and what they protect
mutants.py known [NAME...]       fails where a name is none of the list's
mutants.py targets [NAME...]     what `run` needs to be built
"""

import os
import re
import signal
import subprocess
import sys
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SWITCH = '''#pragma once

#include <cstdlib>
#include <string_view>

namespace zkr {
/// Whether the mutant of this name is switched on.
inline bool mutated(std::string_view name) noexcept {
  static const char* const which = std::getenv("ZKR_MUTANT");
  return which != nullptr && name == which;
}
}  // namespace zkr
'''
LEFT_OUT = {"build", ".git"}

MINUTES = os.environ.get("ZKR_MINUTES", "10")  # Of exploration, at most, of each mutant; it ends with the first violation.
GIVES_UP_S = 150
BASELINE_TIMEOUT_S = 1800  # Without a mutant, the simulation runs all its default seeds, whatever MINUTES is.


def mutants():
    return tomllib.loads((Path(__file__).parent / "mutants.toml").read_text(encoding="utf-8"))["mutant"]


def edits(mutant):
    """(file, code, becomes, is a statement) of each edit."""
    for one in [mutant, *mutant.get("more", [])]:
        code = one["code"].strip("\n")
        statement = one.get("statement", code.rstrip().endswith((";", "}")) and "{" not in code.split(";")[-1])
        yield one.get("file", mutant["file"]), code, one["becomes"].strip("\n"), statement


def begins_midway(before, statement):
    """Whether the code that follows the text `before` begins inside a name, a member access or, if it is a statement, an assignment."""
    return bool(re.fullmatch(r"\w|\.", before[-1:])) or before.endswith(("->", "::")) or (statement and before.rstrip().endswith("="))


def check(root):
    """Returns the text of each file that has mutants, with their switches, or None if the list is wrong."""
    wrong = []
    names = [mutant["name"] for mutant in mutants()]
    wrong += [f"{name}: there are two of this name" for name in set(names) if names.count(name) > 1]
    texts = {}
    for mutant in mutants():
        for key in ("protects", "breaks"):
            if not mutant.get(key):
                wrong.append(f"{mutant['name']}: no `{key}`")
        for file, code, becomes, statement in edits(mutant):
            text = (root / file).read_text(encoding="utf-8") if (root / file).exists() else ""
            times = text.count(code)
            if times != 1:
                wrong.append(f"{mutant['name']}: its code stands {times} times in {file}, not once")
            elif texts.setdefault(file, text).count(code) != 1:
                wrong.append(f"{mutant['name']}: its code overlaps that of an earlier mutant")
            elif begins_midway(text.partition(code)[0], statement) or code.endswith(("||", "&&", "=", ",", "(")):
                wrong.append(f"{mutant['name']}: its code is not a whole statement or expression, so its switch would not compile")
            else:
                texts[file] = texts[file].replace(code, switched(mutant["name"], code, becomes, statement))
            if code == becomes:
                wrong.append(f"{mutant['name']}: it changes nothing")
    print("\n".join(wrong) or f"{len(names)} mutants")
    return None if wrong else texts


def switched(name, code, becomes, statement):
    if statement:
        return f'if (::zkr::mutated("{name}")) {{\n{becomes}\n}} else {{\n{code}\n}}'
    return f'(::zkr::mutated("{name}") ? ({becomes}) : ({code}))'


def prepare(root, copy):
    """Only what has changed is written: a build is repeated in part only."""
    texts = check(root)
    if texts is None:
        return 1
    for file, text in texts.items():
        # The path is relative, because the module zkr_zones does not search include/.
        include = f'#include "{"../" * file.count("/")}include/zkrecipes/mutated.hpp"\n'
        head = "#pragma once\n"
        texts[file] = text.replace(head, head + include, 1) if head in text else include + text
    texts["include/zkrecipes/mutated.hpp"] = SWITCH

    wanted = set(texts)
    for folder, folders, files in os.walk(root):
        folders[:] = [name for name in folders if name not in LEFT_OUT]
        for name in files:
            wanted.add(str((Path(folder) / name).relative_to(root)))
    for file in wanted:
        new = texts[file].encode() if file in texts else (root / file).read_bytes()
        target = copy / file
        if target.exists() and target.read_bytes() == new:
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(new)
        if file not in texts:
            target.chmod((root / file).stat().st_mode)
    return 0


# ---- running ---------------------------------------------------------------------------------------------------------


# What exploration plays for a piece of code, by the beginning of its file's name; the first that fits.
PLAYED = {
    "recipes/semaphore/": ["semaphore", "semaphore_crowd"],
    "recipes/work_queue/": ["work_queue", "work_queue_crowd"],
    "recipes/claim_election/": ["claim_election"],
    "recipes/common/claim_register": ["claim_election"],
    "recipes/common/registration/kept_node": ["broker_registry", "persistent_node"],
    "recipes/common/receipted_": ["counter", "shared_value"],
    "recipes/service_discovery/": ["service_discovery"],
    "recipes/double_barrier/": ["double_barrier"],
    "recipes/common/cache/cache_": ["tree_cache", "node_cache"],
    "include/zkrecipes/recipes/config_value": ["config_value"],
    "recipes/config_store/": ["config_store"],
    "recipes/partition_group/": ["partition_group"],
    "recipes/": ["leader_election"],  # The queue, as seen in one that uses it.
    "src/": ["leader_election", "claim_election", "mutex", "shared_mutex", "shared_mutex_downgrade", "semaphore"],
}


def home_of(mutant):
    return mutant.get("tried_as", mutant["file"])


def recipes_of(mutant):
    return mutant.get("recipes") or next((recipes for start, recipes in PLAYED.items() if home_of(mutant).startswith(start)), [])


class program:
    """Something that may notice a mutant; `folders`: where the code stands that it runs."""

    def __init__(self, label, path, arguments, pattern, text, folders=None, simulates=True,
                 option=None, gives_up_s=GIVES_UP_S, may_fork=False):
        self.label, self.path, self.arguments, self.pattern, self.text = label, path, arguments, pattern, text
        self.folders = folders or (*ELECTIONS, "src/")
        self.gives_up_s = gives_up_s
        self.may_fork = may_fork  # It gets its own process group, so that a timeout ends its children too. Ctrl-C does not reach it.
        self.option = option  # What stands before the name of a single recipe; None: it cannot be told.
        self.simulates = simulates  # Or it compares single steps with a table, which any change of a step breaks.

    def sees(self, mutant):
        return home_of(mutant).startswith(self.folders)

    def run(self, copy, mutant):
        environment = dict(os.environ, ZKR_MUTANT=mutant["name"])
        environment.pop("GTEST_FILTER", None)
        environment["ZKRECIPES_TRANSPORT"] = "libzookeeper" if mutant["file"].startswith("src/transport/c_") else "native"
        limits = self.arguments if mutant["name"] else [one for one in self.arguments if one not in UNTIL_IT_SHOWS]
        command = [copy / "build/check/test" / self.path, *limits]
        for recipe in recipes_of(mutant) if self.option is not None else []:
            command += [*self.option, recipe]
        with subprocess.Popen(command, env=environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              start_new_session=self.may_fork) as done:
            try:
                output, _ = done.communicate(timeout=self.gives_up_s if mutant["name"] else BASELINE_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                (os.killpg if self.may_fork else os.kill)(done.pid, signal.SIGKILL)
                return "hangs"
        if done.returncode == 0:
            return None
        found = re.findall(self.pattern, output)
        return self.text(found) if found else "crashes" if done.returncode < 0 else f"ends with {done.returncode}"


def first_seed(found):
    return f"seed {min(int(seed) for seed, _ in found)}: {min(found, key=lambda one: int(one[0]))[1]}"


def tests(found):
    names = sorted(set(found))
    return names[0] + (f" and {len(names) - 1} more" if len(names) > 1 else "")


GTEST = r"\[  FAILED  \] ([\w./]+)[,\n]"


RECIPES = ("recipes/", "src/kit/sequence")
ELECTIONS = ("recipes/claim_election/", "recipes/common/claim_register", "recipes/common/contenders/",
             "src/kit/sequence", "recipes/semaphore/")
REGISTRATIONS = ("recipes/broker_registry/", "recipes/common/cache/cache_machine", "recipes/common/registration/kept_node",
                 "recipes/membership/")
SMALL = ("recipes/change_notifications/", "recipes/common/receipted_machine", "recipes/counter/", "recipes/double_barrier/")
CONFIGURATIONS = ("recipes/config_store/",)
CACHES = ("recipes/common/cache/cache_", "include/zkrecipes/recipes/config_value")
UNTIL_IT_SHOWS = [f"--minutes={MINUTES}", "--failures=1"]  # Without a mutant: as many seeds as by default.
NOTICING = [
    program("exploration", "sim/simulate", ["--threads", "2", *UNTIL_IT_SHOWS], r"seed (\d+): ([\w -]+)", first_seed,
            tuple(PLAYED), option=["--recipe"], gives_up_s=60 * float(MINUTES) + GIVES_UP_S),
    program("histories of elections", "recipes/recipes_election_sim", [], GTEST, tests),
    program("client in simulation", "sim/sim_client", [], GTEST, tests, ("src/",)),
    program("histories of registrations", "recipes/recipes_registration_sim", [], GTEST, tests, REGISTRATIONS),
    program("histories of values and barriers", "recipes/recipes_small_sim", [], GTEST, tests, SMALL),
    program("histories of configurations", "recipes/recipes_config_sim", [], GTEST, tests, CONFIGURATIONS),
    program("histories of caches", "recipes/recipes_cache_sim", [], GTEST, tests, CACHES),
    program("machines' tables", "recipes/recipes_machines", [], GTEST, tests, RECIPES, simulates=False),
    program("unit tests", "unit/client/unit_client", [], GTEST, tests, ("src/client/", "src/kit/"), simulates=False),
]


def unknown(names):
    known = [mutant["name"] for mutant in mutants()]
    for name in names:
        if name not in known:
            print(f"mutants: there is no {name}; there are: {', '.join(known)}", file=sys.stderr)
            return True
    return False


def shown_by(mutant):
    path, tests_of_it = mutant["shown_by"].split()
    return program(path.split("/")[-1], path, [f"--gtest_filter={tests_of_it}"], GTEST, tests, gives_up_s=60, may_fork=True)


def seeing(mutant, there):
    return [shown_by(mutant)] if "shown_by" in mutant else [one for one in there if one.sees(mutant)]


def needed_for(names):
    return [one for mutant in mutants() if not names or mutant["name"] in names for one in seeing(mutant, NOTICING)]


def until_noticed(copy, mutant, there):
    """One after the other, until a simulation has noticed."""
    for one in seeing(mutant, there):
        text = one.run(copy, mutant)
        yield one, text
        if text is not None and one.simulates:
            return


def row(mutant, tried):
    """(whether it is as the list says, the table's row)."""
    tried = list(tried)
    text = "; ".join(f"{one.label} ({said})" for one, said in tried if said is not None)
    missed = [one.label for one, said in tried if said is None]
    simulated = any(said is not None and one.simulates for one, said in tried)
    reason = mutant.get("unseen")
    as_listed = simulated == (reason is None)
    if not as_listed:
        text += " **not as the list says**"
    elif reason is not None:
        text = f"no simulation: {reason}" + (f". {text}" if text else "")
    return as_listed, f"| `{mutant['name']}` | {text} | {', '.join(missed)} |"


def run(copy, names, first):
    if unknown(names):
        return 2
    known = {mutant["name"]: mutant for mutant in mutants()}
    began = time.monotonic()
    needed = needed_for(names)
    there = [one for one in NOTICING if one in needed and (copy / "build/check/test" / one.path).exists()]
    with ThreadPoolExecutor(max_workers=int(os.environ.get("ZKR_JOBS", "2"))) as pool:
        healthy = list(pool.map(lambda one: (one, one.run(copy, {"name": "", "file": ""})), there))
        for one, said in healthy:
            if said is not None:
                print(f"mutants: {one.label} fails without a mutant: {said}", file=sys.stderr)
                return 1
        wrong = 0
        print("| mutant | noticed by | not by |\n|---|---|---|", flush=True)
        wanted = [known[name] for name in names or known]
        if first:
            rows = pool.map(lambda mutant: row(mutant, until_noticed(copy, mutant, there)), wanted)
        else:
            rows = (row(mutant, pool.map(lambda one, it=mutant: (one, one.run(copy, it)), seeing(mutant, there)))
                    for mutant in wanted)
        for as_listed, text in rows:
            wrong += not as_listed
            print(text, flush=True)
    count = len(names or known)
    print(f"\n{count} mutants, {wrong} not as the list says, {time.monotonic() - began:.0f} s")
    return 1 if wrong else 0


def main(arguments):
    match arguments:
        case ["check", root]:
            return 1 if check(Path(root)) is None else 0
        case ["prepare", root, copy]:
            return prepare(Path(root).resolve(), Path(copy).resolve())
        case ["run", copy, *names]:
            return run(Path(copy).resolve(), names, False)
        case ["first", copy, *names]:
            return run(Path(copy).resolve(), names, True)
        case ["list"]:
            for mutant in mutants():
                print(f"{mutant['name']}: {mutant['protects']}")
            return 0
        case ["known", *names]:
            return 2 if unknown(names) else 0
        case ["targets", *names]:
            programs = needed_for(names)
            print(" ".join(dict.fromkeys(Path(one.path).name for one in programs)))
            return 0
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
