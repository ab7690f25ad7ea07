#include <algorithm>
#include <array>
#include <string>

#include "core/ascii.hpp"
#include "server/config/setting_rules.hpp"

// Lists the keys that Apache supports and this server does not. Some are harmless, and others must not be ignored.
namespace zkr::backend {

namespace {

using text = std::string_view;

// Keys for elections, files, threads and tuning, which this server either lacks or handles automatically.
constexpr std::array unneeded{
    text("initLimit"),
    text("syncLimit"),
    text("connectToLearnerMasterLimit"),
    text("electionAlg"),
    text("electionPortBindRetry"),
    text("maxTimeToWaitForEpoch"),
    text("initialConfig"),
    text("syncEnabled"),
    text("observerMasterPort"),
    text("cnxTimeout"),
    text("tcpKeepAlive"),
    text("quorumListenOnAllIPs"),
    text("leaderServes"),
    text("skipACL"),
    text("forceSync"),
    text("localSessionsEnabled"),
    text("localSessionsUpgradingEnabled"),
    text("clientPortListenBacklog"),
    text("globalOutstandingLimit"),
    text("connectionMaxTokens"),
    text("connectionTokenFillTime"),
    text("connectionTokenFillCount"),
    text("connectionFreezeTime"),
    text("connectionDropIncrease"),
    text("connectionDropDecrease"),
    text("connectionDecreaseRatio"),
    text("largeRequestMaxBytes"),
    text("largeRequestThreshold"),
    text("throttledOpWaitTime"),
    text("maxResponseCacheSize"),
    text("maxGetChildrenResponseCacheSize"),
    text("bitHashCacheSize"),
    text("watchManagerName"),
    text("watcherCleanThreadsNum"),
    text("watcherCleanThreshold"),
    text("watcherCleanIntervalInSeconds"),
    text("maxInProcessingDeadWatchers"),
    text("znode.container.maxPerMinute"),
    text("znode.container.maxNeverUsedIntervalMs"),
    text("commitLogCount"),
    text("txnLogSizeLimitInKb"),
    text("snapsync"),
    text("maxBatchSize"),
    text("multiRead.maxResponseBytes"),
    text("flushDelay"),
    text("maxWriteQueuePollTime"),
    text("jute.maxbuffer.extrasize"),
    text("digest.enabled"),
    text("closeSessionTxn.enabled"),
    text("serializeLastProcessedZxid.enabled"),
    text("intBufferStartingSizeBytes"),
    text("superUser"),
    text("serverCnxnFactory"),
    text("shutdownTimeout"),
    text("allowSaslFailedClients"),
    text("clientTcpKeepAlive"),
    text("fips-mode"),
    text("jaasLoginRenew"),
    text("oraclePath"),
    text("clientCnxnSocket"),
    text("client.secure"),
    text("disableAutoWatchReset"),
    text("enableEagerACLCheck"),
    text("forceSnapshotSync"),
    text("leaderConnectDelayDuringRetryMs"),
    text("quorumCnxnTimeoutMs"),
    text("snapshotSizeFactor"),
    text("throttled_op_wait_time"),
    text("request.timeout"),
    text("traceFile"),
    text("serverCnxnSocket"),
    text("myid"),
};

// Every key with one of these prefixes is unneeded too.
constexpr std::array unneeded_families{
    text("admin."),
    text("audit."),
    text("commitProcessor."),
    text("datadir."),
    text("db."),
    text("fsync."),
    text("leader."),
    text("learner."),
    text("metricsProvider."),
    text("multiAddress."),
    text("netty."),
    text("nio."),
    text("observer."),
    text("readonlymode."),
    text("request_throttle"),
    text("snapshot."),
    text("ssl."),
    text("quorum."),
    text("jvm.pause."),
    text("connection_throttle_"),
    text("jmx."),
    text("fastleader."),
    text("follower."),
    text("observerMaster."),
    text("request_stale_"),
    text("pathStats."),
    text("messageTracker."),
};

constexpr std::array member_families{text("group."), text("weight.")};
constexpr std::array ensemble_keys{text("sslQuorum"), text("sslQuorumReloadCertFiles")};
constexpr std::array client_auth_families{text("authProvider"), text("kerberos."), text("sasl.")};
constexpr std::array client_auth_keys{text("requireClientAuthScheme"), text("enforce.auth.enabled"),
                                      text("enforce.auth.schemes"), text("X509AuthenticationProvider.superUser")};
constexpr std::array tls_keys{text("client.portUnification"), text("portUnification"), text("admin.forceHttps")};

template <typename List>
bool has(const List& list, text key) {
  return std::find(list.begin(), list.end(), key) != list.end();
}
template <typename List>
bool has_family(const List& list, text key) {
  return std::any_of(list.begin(), list.end(), [key](text family) { return key.starts_with(family); });
}

// Apache's boolean values are case-insensitive.
bool is_word(text value, text word) { return detail::ascii_lower(value) == word; }

}  // namespace

std::string refusal_of(std::string_view key, std::string_view value) {
  key = without_java_prefix(key);
  const bool off = is_word(value, "false");
  const bool ensemble = (has(ensemble_keys, key) && !off) || (key.starts_with("quorum.") && is_word(value, "true")) ||
                        (key == "peerType" && !is_word(value, "participant"));
  if (ensemble) return std::string(no_ensemble);
  if (has(tls_keys, key) && !off) return "this server supports TLS only on a separate port; use secureClientPort";
  if ((has(client_auth_keys, key) && !off) || has_family(client_auth_families, key)) {
    return "this server cannot enforce this security setting; it supports only digest, ip and SASL (with --sasl-users) "
           "authentication";
  }
  return {};
}

bool is_about_members(std::string_view key, std::string_view value) noexcept {
  return has_family(member_families, key) || (key == "standaloneEnabled" && !is_word(value, "true"));
}

bool is_unneeded(std::string_view key) noexcept {
  key = without_java_prefix(key);
  // The caller has already passed these two keys to refusal_of() and is_about_members(), which catch the values that ask for
  // an ensemble. The remaining values can be ignored.
  if (key == "standaloneEnabled" || key == "peerType") return true;
  return has(unneeded, key) || has_family(unneeded_families, key) || has(ensemble_keys, key) || has(tls_keys, key) ||
         has(client_auth_keys, key);
}

}  // namespace zkr::backend
