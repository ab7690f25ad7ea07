# shellcheck shell=bash
# What the scripts share; sourced by them.

# shellcheck disable=SC2034  # used by the scripts
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

say() { printf '%s: %s\n' "$(basename "$0")" "$*" >&2; }

fail() {
  say "$@"
  exit 1
}

# The comment at the head of the calling script, without its `#`: that is its help.
usage() { sed -n '2,/^[^#]/ { s/^# \{0,1\}//p }' "$0"; }

last_release() { awk '/^[0-9]/ { last = $1 } END { print last }' "$root/test/compatibility/releases.txt"; }

# release_commit VERSION
release_commit() { awk -v version="$1" '$1 "" == version { print $2 }' "$root/test/compatibility/releases.txt"; }

source_version() { awk '/^#define ZKRECIPES_VERSION_/ { print $3 }' "$root/include/zkrecipes/version.hpp" | paste -sd .; }

# is_patch_of RELEASE: whether the version of the source differs from RELEASE only in its last number.
is_patch_of() { [[ $(source_version) != "$1" && $(source_version) == "${1%.*}".* ]]; }

build_jobs() { echo "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"; }

# build_preset PRESET [TARGET…]
build_preset() {
  local preset=$1
  shift
  # One clone's objects serve another one.
  export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
  export NINJA_STATUS=${NINJA_STATUS-'[%f/%t, %e s] '}
  cmake --build --preset "$preset" --parallel "$(build_jobs)" ${1:+--target "$@"}
}

# configure_and_build PRESET [TARGET…]
configure_and_build() { cmake --preset "$1" && build_preset "$@"; }

# Prints the mirror from which this system gets the packages of its own Debian release.
debian_mirror() {
  local release
  release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
  # shellcheck disable=SC2016  # apt expands it
  apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" 'Component: main' 'Created-By: Packages' | sed -n 1p
}

# private_apt SUITE [ARCHITECTURE]
# Prepares the current directory, so that `apt-get -c apt.conf` downloads from a Debian suite without root and without changing the system.
private_apt() {
  mkdir -p lists/partial
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror) $1 main" >sources.list
  cat >apt.conf <<END
Dir::Etc::SourceList "$PWD/sources.list";
Dir::Etc::SourceParts "/dev/null";
Dir::State::Lists "$PWD/lists";
Dir::State::Status "/dev/null";
Dir::Cache "$PWD";
Acquire::Languages "none";
Acquire::Retries "3";
#clear APT::Update;
END
  if (($# > 1)); then printf 'APT::Architecture "%s";\nAPT::Architectures "%s";\n' "$2" "$2" >>apt.conf; fi
  if ((EUID == 0)); then chown _apt .; fi # root downloads as this user
  apt-get -qq -c apt.conf --error-on=any update
}

# Makes the tests use the ZooKeeper from `scripts/setup --apache`, unless ZKRECIPES_ZOOKEEPER names another one.
choose_zookeeper() {
  if [[ -z ${ZKRECIPES_ZOOKEEPER-} && -d $root/build/zookeeper/lib ]]; then export ZKRECIPES_ZOOKEEPER=$root/build/zookeeper; fi
  export ZKRECIPES_ZOOKEEPER=${ZKRECIPES_ZOOKEEPER:-system} # `zkr ensemble` runs Debian's release only on request
  if [[ $ZKRECIPES_ZOOKEEPER != system && -d $ZKRECIPES_ZOOKEEPER ]]; then ZKRECIPES_ZOOKEEPER=$(realpath "$ZKRECIPES_ZOOKEEPER"); fi
  local version
  version=$(PYTHONPATH=$root/test/support python3 -B -c 'import servers; print(servers.apache_version())') || return
  say "the tests use Apache ZooKeeper $version (${ZKRECIPES_ZOOKEEPER:-system})"
}
