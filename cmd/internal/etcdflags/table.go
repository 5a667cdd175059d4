package etcdflags

// A treatment specifies what happens if a flag is set.
type treatment string

const (
	mapped  treatment = "mapped"
	ignored treatment = "ignored" // with a log line
	refused treatment = "refused" // unless the flag has its default value
)

// A group holds flags that are treated alike.
type group struct {
	treatment treatment
	// flags holds words of the form NAME or NAME=DEFAULT. A flag whose default is true or false is boolean.
	// Other defaults are listed only where they matter.
	flags string
	// text gives the effect of a mapped flag, or the reason for any other treatment.
	text string
}

// experimental is the prefix that many flags had before etcd 3.7. Every flag is accepted with it too.
const experimental = "experimental-"

// groups lists all flags of etcd 3.5 to 3.7. A flag that restricts access must never be ignored.
var groups = []group{
	{mapped, "name=default", "The name of the node. The only member of a cluster keeps the name in its files."},
	{mapped, "data-dir wal-dir", "The option home is the directory member within --data-dir, and tlog_dir is --wal-dir. The data of a stopped etcd is converted."},
	{mapped, "config-file", "A YAML file that replaces all other flags and the ETCD_ variables."},
	{mapped, "listen-client-urls=http://localhost:2379 listen-client-http-urls",
		"Each URL serves both gRPC and HTTP. Its scheme is http, https, unix or unixs."},
	{mapped, "advertise-client-urls", "The option etcd_urls. The host name replaces a wildcard."},
	{mapped, "listen-peer-urls=http://localhost:2380", "The option messaging_listen."},
	{mapped, "initial-advertise-peer-urls=http://localhost:2380 initial-cluster",
		"The options cluster, ip and messaging_port."},
	{mapped, "initial-cluster-state=new", "With the value existing, an empty node never bootstraps."},
	{mapped, "bootstrap-without", "Not a flag of etcd. Starts a new cluster without the listed members."},
	{mapped, "initial-cluster-token=etcd-cluster",
		"The option cluster_id, for an empty node. A new member takes over the token of its cluster, and so does a " +
			"member with a lost disk if the flag is omitted."},
	{mapped, "listen-metrics-urls", "Serves only /metrics, /health, /livez and /readyz."},
	{mapped, "cert-file key-file", "The certificate of the client URLs."},
	{mapped, "client-cert-file client-key-file", "The certificate with which the node queries other members' client URLs."},
	{mapped, "trusted-ca-file client-cert-auth=false", "As in etcd, the CA alone makes client certificates mandatory."},
	{mapped, `peer-cert-file peer-key-file peer-client-cert-file peer-client-key-file peer-trusted-ca-file
		peer-client-cert-auth=false`, "Peers with certificate files always verify each other."},
	{mapped, "peer-cert-allowed-cn peer-cert-allowed-hostname peer-skip-client-san-verification=false",
		"Select the certificates that peers accept, as in etcd."},
	{mapped, "auto-tls=false peer-auto-tls=false self-signed-cert-validity=1",
		"Without certificate files, the node signs its own certificate, and verifies no other."},
	{mapped, "tls-min-version=TLS1.2 cipher-suites", "The options tls_version and tls_cipher_list."},
	{mapped, "auth-token=simple auth-token-ttl",
		"The option etcd_auth_token_ttl. Of the settings for JWT, only ttl is used, because Arakoon has its own tokens. " +
			"As in etcd, that time counts from the login."},
	{mapped, "auto-compaction-mode=periodic auto-compaction-retention=0",
		"The option history_age. In revision mode, only the size of the history is limited."},
	{mapped, "quota-backend-bytes", "The options history_bytes and max_data_bytes. By default, only the history is limited, to 2 GiB."},
	{mapped, "warning-apply-duration=0 warning-unary-request-duration=0", "The options costly_request and slow_request."},
	{mapped, "election-timeout", "The option lease_period_ms."},
	{mapped, "max-learners=1", "Limits the learners that MemberAdd creates through this node."},
	{mapped, "max-txn-ops max-request-bytes", "The options etcd_max_txn_ops and etcd_max_request_bytes."},
	{mapped, "watch-progress-notify-interval=0", "The option etcd_progress_ms."},
	{mapped, "log-level=info log-outputs=default", "The options log_level and log_sinks."},
	{mapped, "version=false", "Prints the version of the etcd API, and that of Arakoon."},

	{ignored, "unsafe-no-fsync=false", "Arakoon always syncs its log."},
	{ignored, `heartbeat-interval initial-election-tick-advance=true pre-vote=true raft-read-timeout
		raft-write-timeout strict-reconfig-check=true downgrade-check-time`,
		"Arakoon uses Paxos, whose timing follows from --election-timeout."},
	{ignored, `snapshot-count snapshot-catchup-entries max-snapshots max-wals backend-batch-interval
		backend-batch-limit backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes compaction-batch-limit
		compaction-sleep-interval memory-mlock=false stop-grpc-service-on-defrag=false
		txn-mode-write-with-shared-buffer=true`, "Arakoon has a different storage engine."},
	{ignored, "initial-corrupt-check=false corrupt-check-time compact-hash-check-enabled=false compact-hash-check-time",
		"The nodes always verify their files and compare their state."},
	{ignored, "feature-gates enable-lease-checkpoint=false enable-lease-checkpoint-persist=false",
		"These switches select code of etcd."},
	{ignored, `grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout max-concurrent-streams
		socket-reuse-address=false socket-reuse-port=false`, "Arakoon chooses the settings of its connections."},
	{ignored, `logger log-format enable-log-rotation=false log-rotation-config-json`, "The log is always JSON. SIGHUP reopens its files."},
	{ignored, `metrics enable-pprof=false enable-distributed-tracing=false distributed-tracing-address
		distributed-tracing-instance-id distributed-tracing-sampling-rate distributed-tracing-service-name`,
		"The node serves all metrics, and no profiles or traces."},
	{ignored, "enable-v2=false enable-v2v3 v2-deprecation", "Only the v3 API is served."},
	{ignored, "bcrypt-cost", "The cost of password hashes is fixed."},
	{ignored, `proxy-dial-timeout proxy-failure-wait proxy-read-timeout
		proxy-refresh-interval proxy-write-timeout discovery-cacert discovery-cert discovery-dial-timeout
		discovery-fallback discovery-insecure-skip-tls-verify=false discovery-insecure-transport=true
		discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password discovery-proxy
		discovery-request-timeout discovery-srv-name discovery-user`, "Only a refused feature uses the value."},

	{refused, "force-new-cluster=false", "After the loss of a majority, use arakoon cluster recover --data-dir DIR."},
	{refused, "discovery discovery-srv discovery-endpoints discovery-token",
		"Only static clusters are supported. List the members in --initial-cluster."},
	{refused, "proxy=off", "Arakoon has no proxy mode. Use a load balancer."},
	{refused, "client-cert-allowed-cn client-cert-allowed-hostname client-crl-file peer-crl-file",
		"The restriction would not be enforced. Control access with arakoon user and arakoon member."},
	{refused, "cors=* host-whitelist=* enable-grpc-gateway=true tls-max-version=TLS1.3",
		"The restriction would not be enforced. Remove the flag, or apply the restriction in a proxy."},
}
