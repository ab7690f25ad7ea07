# shellcheck shell=bash
# The stages of .ci/run. test/stages.md describes them.
# shellcheck disable=SC2034,SC2154  # .ci/run shares these variables

ordinary=(lint docs models tests demo simulation tests_asan tidy)
for_release=(all_models full_simulation package tests_tsan)
extended=(dev fuzz mutants system_zookeeper compare_release artifacts kafka long_simulation long_chaos full_asan full_tsan toolchains bare)

released=$(release_commit "$(last_release)")

# Every file of the last release has passed clang-tidy.
tidy_new_code() { scripts/tidy --since "$released"; }

# wait_for [PID]: a stage runs in a subshell, which cannot use `wait` for the background jobs.
wait_for() { [[ -z $1 ]] || tail --pid="$1" --sleep-interval=0.1 -f /dev/null; }

# ---- for every change ----------------------------------------------------------------------------------------------

lint() {
  local status=0 linter
  for linter in lint_{format,shell,python,compose,scripts}; do "$linter" || status=1; done
  return "$status"
}
lint_format() { scripts/format --check; }
lint_scripts() { python3 -B test/structure/select_tests_test.py && python3 -B test/structure/release_test.py; }
lint_shell() {
  local scripts
  mapfile -t scripts < <(grep -rlE '^#!.*\bbash|^# shellcheck shell=' .ci bench/build-time scripts test/compatibility test/package)
  shellcheck -x "${scripts[@]}"
}
# What is older than this rule is left out, and tests need no types.
lint_python() {
  local all typed
  mapfile -t all < <({ git ls-files '*.py'; git grep -lE '^#!.*\bpython3'; } | sort -u | grep -vxFf scripts/unchecked.txt)
  mapfile -t typed < <(printf '%s\n' "${all[@]}" | grep -v '^test/')
  pyflakes3 "${all[@]}" && mypy --disallow-untyped-defs --ignore-missing-imports --scripts-are-modules "${typed[@]}"
}
lint_compose() {
  docker-compose -f compose/standalone.yml config -q && docker-compose -f compose/ensemble3.yml config -q &&
    docker-compose -f compose/ensemble3.yml -f compose/fast.yml config -q
}

# Builds the site, which fails for an undocumented name or a broken link, then tests those checks and the search.
docs() { scripts/docs && /usr/bin/python3 -B test/docs/site_test.py build/docs/html; }
# The models do not depend on the product's code, and those of the last release have passed.
models() {
  if git diff --quiet "$released" -- test/models/'*'.{pml,py,toml}; then
    printf '%s\n' 'Spin did not run, because no model has changed since the last release.' '0 passed, 0 failed'
  else
    all_models
  fi
}
with_apache() { scripts/test --apache --strict --twice --preset check "$@"; }
# The tests start Java about 500 times. With an archive of the server's classes, a start takes a third less CPU time.
tests() {
  local archive=$root/build/zookeeper.jsa
  python3 -B test/support/archive_classes.py "$archive" &&
    JAVA_TOOL_OPTIONS="'-XX:SharedArchiveFile=$archive' -Xlog:cds*=off" \
      ZKR_TEST_BOOTS=2 ZKR_TEST_CHAOS_RUNS=1 ZKR_TEST_REQUESTS=50000 with_apache --all
}
demo() {
  scripts/demo --preset check && scripts/demo --preset check --claim --server apache &&
    configure_and_build check zkr && scripts/demo --tool build/check/zkr
}
# Each seed runs for each subject: first on the default profiles, then on all eight. The seeds above 10,000 have rare events.
simulation() { scripts/simulate --seeds 9901-10100 && scripts/simulate --compat all --seeds 1-8; }
tests_asan() {
  wait_for "$asan_pid"
  scripts/test --all --preset asan-quick --strict
}
# It has run beside the other stages; this is its verdict.
tidy() {
  wait_for "$tidy_pid"
  tidy_new_code
}

# ---- for a release, and weekly ---------------------------------------------------------------------------------------

all_models() { test/models/check_models.py; }
full_simulation() { scripts/simulate --coverage --seeds 9001-11500 && scripts/simulate --compat all --seeds 1-48; }
package() { configure_and_build check && test/package/run build/check && scripts/demo; }
tests_tsan() { scripts/test --all --preset tsan-quick --strict; }

# ---- extended checks -----------------------------------------------------------------------------------------------

# changed PATH…: prints the files, other than pages, that differ from the last release. It fails if there are none.
changed() { git diff --name-only --no-renames "$released" -- "$@" ':!*.md' ':!include/zkrecipes/version.hpp' | grep .; }

# Compiles the changed sources one by one. If a header has lost an #include, any source of the product may have relied on it.
dev() {
  local build=build/separate file sources targets=()
  # The compiler writes no objects, so the libraries that some sources wait for cannot be linked.
  cmake --preset dev -B "$build" -DCMAKE_UNITY_BUILD=OFF -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON -DCMAKE_CXX_FLAGS_DEBUG=-fsyntax-only \
    -DCMAKE_{AR,RANLIB,CXX_LINKER_LAUNCHER}=/bin/true || return
  mapfile -t sources < <(changed '*.cpp')
  if git diff "$released" -- {include,recipes,src}/'*.hpp' | grep '^-#include' >/dev/null; then
    mapfile -t -O "${#sources[@]}" sources < <(git ls-files {recipes,src}/'*.cpp')
  fi
  for file in "${sources[@]}"; do
    if grep -qF "\"$root/$file\"" "$build/compile_commands.json"; then targets+=("$root/$file^"); fi
  done
  if changed include >/dev/null; then targets+=(zkrecipes_header_check); fi
  ((${#targets[@]} == 0)) || ninja -C "$build" -j "$(build_jobs)" -k 0 "${targets[@]}"
}
fuzz() { scripts/fuzz; }
mutants() { ZKR_MINUTES=1 scripts/mutants --first; }
system_zookeeper() { ZKRECIPES_ZOOKEEPER=system with_apache conformance recipes_any_server; }
compare_release() { scripts/setup --compare && python3 -B test/compatibility/abi_test.py && scripts/compare-release; }
artifacts() { scripts/package --lint && CXXFLAGS='' scripts/archive && test/package/bare bookworm archive installed; }
kafka() { scripts/test-kafka; }

# history_of PRESET: prints a hash of all events of some simulated runs.
history_of() { configure_and_build "$1" simulate >&2 && "build/$1/test/sim/simulate" --seeds 1-20 | grep '^histories: '; }
long_simulation() {
  local gcc clang
  gcc=$(history_of check) && clang=$(history_of asan-quick) || return
  [[ $gcc == "$clang" ]] || fail "the same seeds gave '$gcc' with g++, but '$clang' with clang"
  configure_and_build check sim_settings && ZKR_TEST_SETTING_SEEDS=5000 build/check/test/sim/sim_settings &&
    scripts/simulate --seeds 100001-104000 && scripts/simulate --compat all --seeds 49-200
}
long_chaos() {
  ZKR_TEST_FAILOVER_SECONDS=300 ZKR_TEST_QUEUE_SECONDS=300 ZKR_TEST_PARTITION_SECONDS=300 ZKR_TEST_KILLS=100 ZKR_TEST_JOB_SEEDS=60 \
    ZKR_TEST_STALL_SECONDS=300 ZKR_TEST_RESERVATION_PIPELINES=500 \
    with_apache ensemble.{failover,queue,partition,stall,reservation}_chaos cli.durability recipes_jobs differential &&
    build_preset check lock_holder &&
    ZKR_TEST_APACHE=1 ZKR_TEST_TICKS='100 2000 10000' PYTHONPATH=test/support \
      python3 -B test/cli/short_sessions_test.py build/check/{zkr,test/support/lock_holder} &&
    ZKR_TEST_APACHE=1 ZKR_TEST_VERDICTS=all PYTHONPATH=test/support python3 -B test/cli/verdict_table_test.py build/check/zkr
}
full_asan() { scripts/test --all --preset asan --strict; }
full_tsan() { scripts/test --all --preset tsan --strict; }
toolchains() { scripts/toolchains oldest gcc clang aarch64 musl && configure_and_build check && test/package/run build/check --full; }
bare() { test/package/bare trixie demo test; }
