//! Lists of the keys of Apache's server: which are Java properties, which are only read from `zoo.cfg`, and what to
//! tell the operator about a key that Zebu doesn't read.
//!
//! The lists are separated by spaces. A `*` at the end of a name stands for any text.

use super::verdict::SettingVerdict;

fn listed(list: &str, key: &str) -> bool {
    list.split_whitespace().any(|name| match name.strip_suffix('*') {
        Some(prefix) => key.starts_with(prefix),
        None => name == key,
    })
}

/// Whether Apache's server reads this Java property without the prefix `zookeeper.`.
pub fn has_no_prefix(key: &str) -> bool {
    listed(
        "jute.maxbuffer readonlymode.enabled znode.container.* java.security.auth.login.config \
         java.security.krb5.conf java.security.krb5.realm java.security.krb5.kdc com.sun.net.ssl.checkRevocation \
         java.net.preferIPv* file.encoding",
        key,
    )
}

/// Whether Apache's server reads this key only from `zoo.cfg`, and never as a Java property.
pub fn is_file_only(key: &str) -> bool {
    is_file_only_protection(key)
        || listed(
            "dataDir dataLogDir clientPort* secureClientPort* localSessions* observerMasterPort tickTime \
             maxClientCnxns minSessionTimeout maxSessionTimeout initLimit syncLimit connectToLearnerMasterLimit \
             electionAlg quorumListenOnAllIPs peerType syncEnabled dynamicConfigFile autopurge.* standaloneEnabled \
             reconfigEnabled portUnification sslQuorumReloadCertFiles server.* group.* weight.* metricsProvider.* \
             oraclePath",
            key,
        )
}

/// Whether this is a key that is only read from `zoo.cfg`, and that turns on TLS or SASL between servers.
pub fn is_file_only_protection(key: &str) -> bool {
    listed("sslQuorum quorum.auth.*", key)
}

/// Whether this is a key that only Zebu knows, and that keeps somebody out.
pub fn is_own_protection(key: &str) -> bool {
    key == "admin.checkEveryAcl" || key.ends_with(".crl.location")
}

/// The switches that Apache's server reads as Java properties, where it accepts any word. No switch of Zebu's own
/// belongs here.
pub const LENIENT_SWITCHES: &str = "admin.enableServer admin.forceHttps admin.needClientAuth admin.portUnification \
    admin.snapshot.enabled allowSaslFailedClients audit.enable client.certReload client.portUnification \
    connection_throttle_weight_enabled datadir.autocreate db.autocreate digest.enabled \
    DigestAuthenticationProvider.enabled emulate353TTLNodes enableEagerACLCheck enforce.auth.enabled enforceQuota \
    extendedTypesEnabled fips-mode multiAddress.enabled readonlymode.enabled request_throttle_drop_stale \
    sessionRequireClientSASLAuth snapshot.trust.empty \
    ssl.allowReverseDnsLookup ssl.clientHostnameVerification ssl.crl ssl.hostnameVerification ssl.ocsp \
    ssl.quorum.allowReverseDnsLookup ssl.quorum.clientHostnameVerification ssl.quorum.crl \
    ssl.quorum.hostnameVerification ssl.quorum.ocsp";

/// What a word such as `yes` or `0` means for this switch in Apache's server; `None` unless it is one of
/// [`LENIENT_SWITCHES`].
pub fn meaning_of_other_words(key: &str) -> Option<bool> {
    match key {
        // Apache's server compares this one with "false", and all others with "true".
        "admin.enableServer" => Some(true),
        _ if listed(LENIENT_SWITCHES, key) => Some(false),
        _ => None,
    }
}

/// The keys that the parser doesn't read: their names, their verdict, and its reason.
pub const UNREAD: &[(&str, SettingVerdict, &str)] = &[
    ("audit.*", SettingVerdict::Refused, "unknown key; the keys for the audit log are audit.enable and audit.file"),
    (
        "com.sun.net.ssl.checkRevocation",
        SettingVerdict::Refused,
        "Zebu doesn't download revocation lists; remove the setting, and set ssl.crl.location or \
         ssl.quorum.crl.location to a file with the lists",
    ),
    (
        "syncEnabled observer.syncEnabled",
        SettingVerdict::Irrelevant,
        "Zebu's observers always write to disk; to skip the disk syncs, set forceSync=no on the observer",
    ),
    (
        "connectToLearnerMasterLimit",
        SettingVerdict::Ignored,
        "Zebu uses cnxTimeout to limit each attempt to connect to the leader; set cnxTimeout instead, in milliseconds",
    ),
    (
        "leader.maxTimeToWaitForEpoch",
        SettingVerdict::Ignored,
        "in Zebu, a new leader waits up to initLimit ticks for its followers. Remove this setting from your Apache \
         servers before a Zebu server joins their ensemble",
    ),
    (
        "leader.maxConcurrentSnapSyncs leader.maxConcurrentDiffSyncs",
        SettingVerdict::Ignored,
        "a Zebu leader synchronises any number of servers at once; to limit its load, start the servers one at a time",
    ),
    (
        "forceSnapshotSync",
        SettingVerdict::Ignored,
        "Zebu uses commitLogCount and snapshotSizeFactor to decide when a follower or observer gets a snapshot",
    ),
    (
        "closeSessionTxn.enabled",
        SettingVerdict::Ignored,
        "a Zebu leader always writes closeSession transactions in the format of ZooKeeper 3.6 and later",
    ),
    (
        "inlineConnections inlineSync",
        SettingVerdict::Ignored,
        "this setting of earlier Zebu versions has no effect; remove it",
    ),
    ("nio.num*", SettingVerdict::Irrelevant, "it tunes internals of Apache's server; Zebu has the key clientThreads"),
    ("auditlog.*", SettingVerdict::Ignored, "to write the audit log to a file, set audit.file"),
    ("serverCnxnFactory", SettingVerdict::Irrelevant, "Zebu always uses its own network code, which also supports TLS"),
    (
        "log.* root.logger console.threshold tracelog.*",
        SettingVerdict::Irrelevant,
        "Zebu has its own log; set its level with --log or RUST_LOG",
    ),
    ("jmx.* jvm.pause.* jaasLoginRenew", SettingVerdict::Irrelevant, "Zebu doesn't use a Java virtual machine"),
    (
        "kerberos.canonicalizeHostNames",
        SettingVerdict::Ignored,
        "Zebu takes the hosts of the other servers' principals from the server.N lines as they are; write the \
         canonical names there",
    ),
    ("kerberos.*", SettingVerdict::Refused, "Zebu has no such setting for Kerberos; correct or remove it"),
    (
        "ssl.sslProvider ssl.quorum.sslProvider",
        SettingVerdict::Irrelevant,
        "it chooses Java's library for TLS, and Zebu has its own",
    ),
    (
        "IPAuthenticationProvider.skipxforwardedfor",
        SettingVerdict::Irrelevant,
        "Zebu always takes a caller's address from its connection",
    ),
    ("set.acl ssl.client.enable", SettingVerdict::Irrelevant, "it is a setting of Kafka's brokers"),
    (
        "quorum.auth.kerberos.servicePrincipal",
        SettingVerdict::Irrelevant,
        "this setting applies only if the servers use Kerberos with each other",
    ),
    (
        "java.security.krb5.kdc",
        SettingVerdict::Ignored,
        "Zebu finds the KDC only through krb5.conf; for Kerberos between servers, name it there under [realms]",
    ),
    ("kinit", SettingVerdict::Irrelevant, "Zebu never runs kinit; it gets its Kerberos tickets with the keytab"),
    (
        "requireKerberosConfig",
        SettingVerdict::Irrelevant,
        "if the JAAS file uses Kerberos, Zebu always requires a default realm",
    ),
    (
        "security.auth_to_local java.security.krb5.conf java.security.krb5.realm",
        SettingVerdict::Irrelevant,
        "this setting applies only if the JAAS file uses Kerberos",
    ),
    (
        "client.secure clientCnxnSocket sasl.client* request.timeout disableAutoWatchReset",
        SettingVerdict::Irrelevant,
        "it is a setting of the Java client",
    ),
    (
        "tcpKeepAlive leader.nodelay follower.nodelay",
        SettingVerdict::Irrelevant,
        "connections between servers always use TCP keepalive and TCP_NODELAY",
    ),
    (
        "clientTcpKeepAlive",
        SettingVerdict::Irrelevant,
        "Zebu detects dead clients without TCP keepalive, by their session timeout",
    ),
    (
        "commitProcessor.* nio.directBufferBytes nio.shutdownTimeout netty.advancedFlowControl.enabled \
         netty.server.earlyDropSecureConnectionHandshakes flushDelay maxBatchSize maxWriteQueuePollTime \
         maxResponseCacheSize maxGetChildrenResponseCacheSize watchManagerName watcherClean* bitHashCacheSize \
         maxInProcessingDeadWatchers intBufferStartingSizeBytes learner.asyncSending learner.closeSocketAsync \
         leader.closeSocketAsync leader.ackLoggingFrequency leaderConnectDelayDuringRetryMs messageTracker.* \
         pathStats.* request_stale_* request_throttler.shutdownTimeout quorum.cnxn.threads.size \
         observerMaster.sizeLimit follower.skipLearnerRequestToNextProcessor multiAddress.reachability* \
         forward_learner_requests_to_commit_processor_disabled",
        SettingVerdict::Irrelevant,
        "it tunes internals of Apache's server",
    ),
];

/// The verdict for a key that the parser has not read; `None` if the key is unknown.
pub fn unread(key: &str, value: &str) -> Option<(SettingVerdict, &'static str)> {
    // Apache's wiki has these misspelt keys in its example, with the values that apply anyway.
    if matches!(
        (key, value),
        ("quorum.auth.learner.loginContext", "QuorumLearner") | ("quorum.auth.server.loginContext", "QuorumServer")
    ) {
        return Some((SettingVerdict::Irrelevant, "the key ends in saslLoginContext, and this is its default"));
    }

    let &(_, verdict, reason) = UNREAD.iter().find(|(list, ..)| listed(list, key))?;
    if verdict == SettingVerdict::Refused && is_off(value) {
        return Some((SettingVerdict::Irrelevant, "the setting is empty or false, so it has no effect"));
    }
    Some((verdict, reason))
}

/// Whether the value of an unknown key asks for nothing.
pub fn is_off(value: &str) -> bool {
    value.is_empty() || value.eq_ignore_ascii_case("false")
}
