package config

import (
	"math"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
)

// This file defines every option. To add one:
//
//  1. Add a field to Settings, or to NodeSettings if it may differ between nodes.
//  2. Add a row with that field to the table in optionsOf. The reference does not print the Range, so
//     mention it in the Description if it matters.
//  3. Use the field. The configurations of the server and of its ports embed both structs, with the
//     defaults filled in. A command that needs a default calls SetDefaults, because Load does not. If
//     the option may be set to 0, the field is then Off, which is negative.
//  4. Run "go test ./realnet/config -rewrite" to update docs/reference/configuration.md.
//
// An option with a field also gets an environment variable. If a flag of etcd sets it, list it in variables.go.

// Settings holds the values of the options that apply to the whole cluster. The table in optionsOf
// documents each field.
//
// A zero field always means that the option is not set, and SetDefaults replaces it. See [Off] for an
// option that is set to zero.
type Settings struct {
	// ClusterIncarnation is the random ID that was generated when the cluster was bootstrapped, or
	// empty if the nodes may join any cluster with the same cluster_id.
	ClusterIncarnation string
	ExplicitBootstrap  bool
	InitialAdmin       string
	ReadOnly           bool
	// MaxProtocolVersion is the protocol version at which an operator holds the cluster, or 0 if it is not held.
	MaxProtocolVersion uint8

	LeasePeriod time.Duration
	LeaseReads  bool
	DiskTimeout time.Duration // the server raises it to LeasePeriod if it is shorter

	Rule      core.Rule     // quorum rule, used only when the cluster is bootstrapped
	Master    string        // if not empty, the only node that may become master
	Preferred []string      // nodes that take over as master whenever they can
	StableFor time.Duration // time for which a preferred node must have been caught up

	TLogMaxEntries   int
	TLogMaxSize      int64
	RetentionBytes   int64 // may be Off
	RetentionEntries uint64

	MaxValueBytes     int // values of this length or more are refused
	CheckpointEntries int
	CheckpointBytes   int64
	CheckpointPeriod  time.Duration
	ScrubPeriod       time.Duration // may be Off

	EnableEtcd   bool
	EtcdLimits   EtcdLimits
	EtcdTokenTTL time.Duration
	HistoryAge   time.Duration // may be Off
	HistoryBytes int64         // may be Off
	MaxDataBytes int64         // not positive if there is no limit

	SlowRequest   time.Duration // may be Off
	CostlyRequest time.Duration // may be Off

	// BackupDestination is the absolute directory or s3:// URL of the archive. It contains no
	// credentials, and is empty if continuous backup is disabled.
	BackupDestination string
	BackupInterval    time.Duration
	BackupRetention   time.Duration
}

// EtcdLimits limits a single request to the etcd port.
type EtcdLimits = etcdlimits.Options

// NodeSettings is like Settings for the options that may differ between nodes. If an option has rows for
// both [global] and the node's section, the node's section takes precedence.
type NodeSettings struct {
	StoreCache     int64
	MaxConnections int
	NoCompression  bool
	HeadThrottling float64
	Reporting      time.Duration // may be Off, although no file can specify that
	EtcdProgress   time.Duration
	EtcdFlags      bool // the node was started with etcd's flags. No file can specify it.
	// NamesPeerURL is true if etcd's flag --initial-cluster was given. A cluster may then have recorded the node's
	// address even if that is a loopback address. No file can specify it.
	NamesPeerURL bool
	// MaxLearners limits the learners that etcd's MemberAdd creates through this node, unless it is 0. No file can
	// specify it.
	MaxLearners uint8
	// FixedTokenTTL is true if the use of a token does not extend EtcdTokenTTL, as with etcd's --auth-token jwt. No file
	// can specify it.
	FixedTokenTTL bool
}

const (
	day      = 24 * time.Hour
	tenYears = 10 * 365 * day
	// minDiskTimeout is the lowest disk_timeout with which a node still accepts a master that uses
	// Arakoon's default lease period.
	minDiskTimeout = core.DefaultLease / core.MaxPeriods
)

// These ranges are shared by several rows.
var (
	ports       = Range{1, 65535}
	connections = Range{1, 1 << 20}
	cacheSizes  = Range{1 << 20, 1 << 40}
)

// Options lists all options that may appear in a configuration file.
var Options = optionsOf(new(Settings), new(NodeSettings))

// optionsOf returns the table of all options, in which the fields are those of c and n.
func optionsOf(c *Settings, n *NodeSettings) []Option {
	return []Option{
		{Section: SectionGlobal, Key: "cluster", Type: TypeList, Default: "required",
			Description: "Names of the voters that bootstrap the cluster. After bootstrap, these are the nodes that " +
				"are contacted first. Each node needs a section with its name. A node that is added to this list in " +
				"every node's file becomes a voter."},
		{Section: SectionGlobal, Key: "cluster_id", Type: TypeString, Default: "required",
			Description: "Name of the cluster. Clients and peers that use a different name are refused."},
		{Section: SectionGlobal, Key: "cluster_incarnation", Type: TypeString, Extension: true,
			field: &c.ClusterIncarnation, forClients: true,
			Description: "Unique ID of the cluster, as printed by `arakoon status`. A node with this option joins " +
				"only that cluster, or one that was recovered from it, and never bootstraps a new one, so unmounted " +
				"disks cannot be mistaken for an empty database."},
		{Section: SectionGlobal, Key: "colocated", Type: TypeBool, Default: "false", Extension: true,
			Description: "Marks a cluster that [shares its machines](../reference/several-clusters.md) with other " +
				"clusters. `arakoon install` names its files and its service after `cluster_id`, and `--cluster` " +
				"selects it. `arakoon init --colocated` sets it."},
		{Section: SectionGlobal, Key: "explicit_bootstrap", Type: TypeBool, Default: "false", Extension: true,
			field: &c.ExplicitBootstrap, forClients: true,
			Description: "Prevents empty nodes from bootstrapping a new cluster by themselves. A node then takes part " +
				"in a bootstrap only if its log directory contains the file `NEW_CLUSTER`, which `arakoon install " +
				"--new-cluster` creates and the bootstrap removes, or after `arakoon cluster bootstrap`. `arakoon " +
				"init` sets it."},
		{Section: SectionGlobal, Key: "initial_admin", Type: TypeString, Extension: true,
			field: &c.InitialAdmin,
			Description: "User that the master adds, with the admin role on all keys, if the cluster has no users. " +
				"Until then the nodes execute no requests, so nobody else can claim a new cluster. Requires " +
				"`tls_service_validate_peer`. It has no effect on a cluster that has users. Must be the same on " +
				"every node. `arakoon init` sets it to `admin`."},
		{Section: SectionGlobal, Key: "max_protocol_version", Type: TypeInt, Extension: true,
			Range: Range{int64(core.Version) - 1, int64(core.Version)}, field: &c.MaxProtocolVersion,
			Description: "Keeps the cluster from moving above this protocol version, so that " +
				"[an upgrade can be undone](../operations/maintenance.md#hold-the-protocol-version). Release 0.4.0 " +
				"has version 8. One voter with this option holds the whole cluster. It also applies to a new, " +
				"converted, recovered or restored cluster, but cannot lower the version of existing data."},
		{Section: SectionGlobal, Key: "lease_period", Type: TypeInt,
			Default: "10, or 750 ms if any node has an `etcd_port`",
			Range:   Range{1, int64(core.MaxLease / time.Second)},
			Description: "Duration of the master (leader) lease, in seconds. It determines the failover time, and " +
				"election and heartbeat timeouts are derived from it. See [Lease " +
				"period](../operations/deployment.md#lease-period)."},
		{Section: SectionGlobal, Key: "lease_period_ms", Type: TypeInt, Extension: true,
			Range: Range{core.MinLease.Milliseconds(), core.MaxLease.Milliseconds()},
			Description: "Duration of the master lease, in milliseconds. Overrides `lease_period`. `arakoon init` " +
				"sets it to 750."},
		{Section: SectionGlobal, Key: "lease_reads", Type: TypeBool, Default: "false", Extension: true,
			field: &c.LeaseReads, forClients: true,
			Description: "Lets the master serve linearizable reads on the strength of its lease, without the " +
				"confirmation of a quorum. That saves a round trip, but a read can be stale after a machine was " +
				"paused together with its clock. The master's setting applies. See [Lease " +
				"reads](guarantees.md#lease-reads)."},
		{Section: SectionGlobal, Key: "disk_timeout", Type: TypeDuration, Default: "6s", Extension: true,
			Range: between(minDiskTimeout, core.MaxLease), field: &c.DiskTimeout,
			Description: "Time after which a sync or the transfer of a large message is treated as a failure, from " +
				"`1s` to `1h`. If the lease period is longer, it is used instead. An update may wait for two syncs, " +
				"so choose more than twice the slowest sync that the cluster should tolerate."},
		{Section: SectionGlobal, Key: "tlog_max_entries", Type: TypeInt,
			Range: Range{1, math.MaxInt32}, field: &c.TLogMaxEntries,
			Description: "Number of instances (log entries) after which a new log segment is started. By default, " +
				"only `tlog_max_size` applies. The OCaml Arakoon defaults to 50000."},
		{Section: SectionGlobal, Key: "tlog_max_size", Type: TypeInt, Default: "67108864",
			Range: Range{1, 1 << 40}, field: &c.TLogMaxSize,
			Description: "Size in bytes at which a new log segment is started. The OCaml Arakoon defaults to " +
				"33554432."},
		{Section: SectionGlobal, Key: "max_connections", Type: TypeInt, Default: "20000", Extension: true,
			Range: connections, field: &n.MaxConnections, adaptive: true,
			Description: "Maximum number of connections to a node's client and etcd ports together. The default is " +
				"lower on a node with less than 2 GiB of memory. A low limit on open files also reduces a configured " +
				"value. It can be overridden in a node's section."},
		{Section: SectionGlobal, Key: "store_cache", Type: TypeSize, Default: "512 MiB", Extension: true,
			Range: cacheSizes, field: &n.StoreCache,
			Description: "Size of the store's page cache. A node reduces it if its memory limit is lower than about " +
				"this size plus 1.5 GiB. It can be overridden in a node's section."},
		{Section: SectionGlobal, Key: "checkpoint_entries", Type: TypeInt, Default: "1048576", Extension: true,
			Range: Range{1, math.MaxInt32}, field: &c.CheckpointEntries, adaptive: true,
			Description: "Number of changed entries that triggers a checkpoint, which writes the changes to the store " +
				"file. Must be the same on every node."},
		{Section: SectionGlobal, Key: "checkpoint_bytes", Type: TypeSize, Default: "128 MiB", Extension: true,
			Range: Range{1 << 10, 1 << 40}, field: &c.CheckpointBytes, adaptive: true,
			Description: "Total size of changed keys and values that triggers a checkpoint. Must be the same on every " +
				"node."},
		{Section: SectionGlobal, Key: "checkpoint_period", Type: TypeDuration, Default: "30s", Extension: true,
			Range: between(10*time.Millisecond, day), field: &c.CheckpointPeriod,
			Description: "Interval after which a checkpoint is written if any data has changed. The master starts the " +
				"interval again whenever it writes a checkpoint because its memory is full, so a node with more " +
				"memory than the master can wait longer."},
		{Section: SectionGlobal, Key: "log_retention", Type: TypeSize, Default: "1 GiB", Extension: true,
			Range: Range{0, 1 << 50}, field: &c.RetentionBytes,
			Description: "Amount of log to keep before the latest checkpoint, so that a node that was offline can " +
				"catch up without a snapshot."},
		{Section: SectionGlobal, Key: "log_retention_entries", Type: TypeInt, Default: "0", Extension: true,
			Range: Range{0, 1 << 62}, field: &c.RetentionEntries,
			Description: "Minimum number of instances to keep before the latest checkpoint, even if they exceed " +
				"`log_retention`."},
		{Section: SectionGlobal, Key: "enable_etcd", Type: TypeBool, Default: "false", Extension: true,
			field: &c.EnableEtcd,
			Description: "Makes the master enable the etcd key space, as `arakoon cluster features --enable " +
				"revisions` does. Until then, etcd clients wait instead of being refused. Removing the option does " +
				"not disable the key space. `arakoon init` sets it."},
		{Section: SectionGlobal, Key: "etcd_auth_token_ttl", Type: TypeDuration, Default: "5m", Extension: true,
			Range: between(time.Second, 1e9*time.Second), field: &c.EtcdTokenTTL,
			Description: "Time without use after which the token of a [login](../operations/security.md#passwords) " +
				"expires."},
		{Section: SectionGlobal, Key: "etcd_max_txn_ops", Type: TypeInt, Default: "128", Extension: true,
			Range: Range{1, mvcc.MaxOperations}, field: &c.EtcdLimits.MaxTxnOps,
			Description: "Like etcd's `--max-txn-ops`, up to 10240. See [Limits](limits.md#raise-the-request-limits)."},
		{Section: SectionGlobal, Key: "etcd_max_request_bytes", Type: TypeSize, Default: "1536 KiB",
			Extension: true,
			Range:     Range{1 << 10, 10 << 20}, field: &c.EtcdLimits.MaxRequestBytes,
			Description: "Like etcd's `--max-request-bytes`, from `1 KiB` to `10 MiB`."},
		{Section: SectionGlobal, Key: "history_age", Type: TypeDuration, Default: "1h", Extension: true,
			Range: between(0, tenYears), field: &c.HistoryAge,
			Description: "Age after which the master compacts the history of the etcd key space. `0` disables this " +
				"limit. Applies only if the `revisions` feature is enabled."},
		{Section: SectionGlobal, Key: "history_bytes", Type: TypeSize, Default: "1 GiB", Extension: true,
			Range: Range{0, 1 << 50}, field: &c.HistoryBytes,
			Description: "Maximum size of the history of the etcd key space. Above it, the master compacts the oldest " +
				"history in steps of 64 MiB. `0` disables this limit. Unless `history_age` is `0` too, the master " +
				"still compacts history when a voter is short of disk space. Applies only if the `revisions` feature " +
				"is enabled."},
		{Section: SectionGlobal, Key: "max_data_bytes", Type: TypeSize, Default: "0", Extension: true,
			Range: Range{0, 1 << 50}, field: &c.MaxDataBytes,
			Description: "[Limit](../operations/maintenance.md#limit-the-size-of-the-data) on the total size of the " +
				"keys and their current values, in both key spaces. Above it, the node refuses updates that add " +
				"data. `0` disables the limit."},
		{Section: SectionGlobal, Key: "slow_request", Type: TypeDuration, Default: "300ms", Extension: true,
			Range: between(0, tenYears), field: &c.SlowRequest,
			Description: "A request that takes this long is [logged](../operations/monitoring.md#slow-requests). `0` " +
				"disables these lines."},
		{Section: SectionGlobal, Key: "costly_request", Type: TypeDuration, Default: "100ms", Extension: true,
			Range: between(0, tenYears), field: &c.CostlyRequest,
			Description: "Like `slow_request`, for the time in which the node works on a request."},
		{Section: SectionGlobal, Key: "scrub_period", Type: TypeDuration, Default: "24h", Extension: true,
			Range: between(0, tenYears), field: &c.ScrubPeriod,
			Description: "Time in which each node reads its whole log and store from the disk to find and repair " +
				"damage. `0` disables the scrub. Damage that other reads find is still repaired."},
		{Section: SectionGlobal, Key: "backup_destination", Type: TypeString, Extension: true,
			Description: "Enables [continuous backup](../operations/backup.md) to an existing directory that all " +
				"nodes share, or to `s3://BUCKET/PREFIX`. For a server other than Amazon S3, append " +
				"`?endpoint=https://HOST:PORT`, and `&region=REGION` if it needs one. Credentials come from the " +
				"`AWS_` environment variables, the shared AWS files, a web identity or the role of the machine. Must " +
				"be the same on every node."},
		{Section: SectionGlobal, Key: "backup_interval", Type: TypeDuration, Default: "24h", Extension: true,
			Range: between(time.Second, tenYears), field: &c.BackupInterval,
			Description: "Time between full backups to `backup_destination`. The log is archived continuously in " +
				"between. Must be the same on every node."},
		{Section: SectionGlobal, Key: "backup_retention", Type: TypeDuration, Default: "168h", Extension: true,
			Range: between(time.Second, tenYears), field: &c.BackupRetention,
			Description: "Time for which any point can be restored from `backup_destination`. The two newest verified " +
				"full backups are kept regardless of their age. Must be the same on every node."},
		{Section: SectionGlobal, Key: "log_compression", Type: TypeBool, Default: "true", Extension: true,
			Description: "Compresses completed log segments to `NNN.tlx` files in the background."},
		{Section: SectionGlobal, Key: "quorum", Type: TypeInt, Effect: Inert,
			Description: "The quorum is always a majority of the voters, because a smaller quorum would allow " +
				"conflicting histories."},
		{Section: SectionGlobal, Key: "master", Type: TypeString,
			Description: "Name of the only node that may become master. The cluster is unavailable while that node is " +
				"down."},
		{Section: SectionGlobal, Key: "preferred_master", Type: TypeBool, Default: "false",
			Description: "Makes the node named by `master` the preferred master instead of the only possible one."},
		{Section: SectionGlobal, Key: "preferred_masters", Type: TypeList,
			Description: "Nodes that take over as master, without downtime, once they are caught up and stable."},
		{Section: SectionGlobal, Key: "preferred_stable_for", Type: TypeDuration, Default: "two lease periods",
			Extension: true,
			Range:     between(time.Millisecond, day), field: &c.StableFor, adaptive: true,
			Description: "Time for which a preferred node must have been caught up before it takes over as master."},
		{Section: SectionGlobal, Key: "quorum_rule", Type: TypeString, Default: "majority", Extension: true,
			Description: "Either `majority` or `locality`. With `locality`, an update is committed only when it is " +
				"stored by a majority and by at least one voter in every datacentre. The rule is fixed when the " +
				"cluster is bootstrapped."},
		{Section: SectionGlobal, Key: "readonly", Type: TypeBool, Default: "false",
			field: &c.ReadOnly,
			Description: "Refuses all updates and lets every node serve all reads. Has no effect if `master` or " +
				"`preferred_masters` is set."},
		{Section: SectionGlobal, Key: "plugins", Type: TypeList, Effect: Inert,
			Description: "Native plugins are not loaded. User functions are compiled into the binary."},
		{Section: SectionGlobal, Key: "client_buffer_capacity", Type: TypeInt, Default: "32", Effect: Inert,
			Description: "Batch sizes adapt to the load, and requests fail immediately if the queue is full."},
		{Section: SectionGlobal, Key: "lcnum", Type: TypeInt, Default: "16384", Effect: Inert,
			Description: "The store does not use Tokyo Cabinet."},
		{Section: SectionGlobal, Key: "ncnum", Type: TypeInt, Default: "8192", Effect: Inert,
			Description: "The store does not use Tokyo Cabinet."},
		{Section: SectionGlobal, Key: "__tainted_max_value_size", Type: TypeInt, Default: "8388608",
			Range: Range{1, 1 << 62},
			Description: "Values of this many bytes or more are refused, except in a sequence. The limit cannot be " +
				"raised above the default."},
		{Section: SectionGlobal, Key: "__tainted_max_buffer_size", Type: TypeInt, Default: "33554432",
			Effect: Inert, NoOpValue: "33554432",
			Description: "The maximum request size is 32 MiB on every node."},
		{Section: SectionGlobal, Key: "__tainted_tlog_entries_per_file", Type: TypeInt, Effect: Inert,
			Description: "This option is also deprecated in the OCaml Arakoon. Use `tlog_max_entries` instead."},
		{Section: SectionGlobal, Key: "client_hosts", Type: TypeList, Extension: true,
			Description: "Further names under which clients reach the cluster. Every node certificate covers them."},
		{Section: SectionGlobal, Key: "tls_ca_cert", Type: TypeString,
			Description: "Path of the PEM file with the CA certificates that nodes and clients trust. Changes to this " +
				"file, and to certificate and key files, take effect within a second."},
		{Section: SectionGlobal, Key: "tls_service", Type: TypeBool, Default: "false",
			Description: "Requires TLS on the client port."},
		{Section: SectionGlobal, Key: "tls_service_validate_peer", Type: TypeBool, Default: "false",
			Description: "Requires a valid client certificate on the client port. If `false`, a client without a " +
				"certificate is admitted as the user `anonymous`."},
		{Section: SectionGlobal, Key: "tls_admin", Type: TypeBool, Default: "tls_service", Extension: true,
			Description: "Requires HTTPS on the admin port. If `false`, the port also accepts plain HTTP, and its " +
				"pages need no authentication."},
		{Section: SectionGlobal, Key: "tls_admin_validate_peer", Type: TypeBool, Default: "false", Extension: true,
			Description: "Requires a valid client certificate on the admin port, even for health probes. If `false`, " +
				"a token is also accepted, and `/livez` and `/readyz` need no authentication."},
		{Section: SectionGlobal, Key: "tls_optional", Type: TypeBool, Default: "false", Extension: true,
			Description: "Makes all ports also accept plaintext, and makes outgoing connections fall back to " +
				"plaintext. Use it only while migrating a running cluster to TLS, because it removes the protection " +
				"that TLS provides."},
		{Section: SectionGlobal, Key: "tls_version", Type: TypeString, Default: "1.2",
			Description: "Minimum TLS version, from `1.0` to `1.3`. The values `1.0` and `1.1` apply only to the " +
				"client port, and also enable the CBC and RSA cipher suites that legacy clients need. In the OCaml " +
				"Arakoon, this option selects the exact version and defaults to `1.0`."},
		{Section: SectionGlobal, Key: "tls_cipher_list", Type: TypeString,
			Description: "Cipher suites for versions below TLS 1.3, as an OpenSSL cipher list. By default, only " +
				"suites with forward secrecy and AEAD are used. RC4 and 3DES are never used."},
		{Section: SectionGlobal, Key: "tls_cert", Type: TypeString, Effect: Tools,
			Description: "Path of the client certificate that the `arakoon` command uses. If this file does not " +
				"exist, the command uses the certificate of a node whose key is on the local machine."},
		{Section: SectionGlobal, Key: "tls_key", Type: TypeString, Effect: Tools,
			Description: "Path of the private key for the client certificate."},
		{Section: SectionGlobal, Key: "clear_text", Type: TypeBool, Default: "false", Extension: true,
			Description: "Disables encryption. All `tls_` options are then ignored, with a warning."},
		{Section: SectionGlobal, Key: "enable_tcp_keepalive", Type: TypeBool, Default: "true", Effect: Inert,
			NoOpValue:   "true",
			Description: "TCP keepalive is always enabled."},
		{Section: SectionGlobal, Key: "tcp_keepalive_time", Type: TypeInt, Default: "20", Effect: Inert,
			Description: "The TCP keepalive settings are fixed."},
		{Section: SectionGlobal, Key: "tcp_keepalive_intvl", Type: TypeInt, Default: "20", Effect: Inert,
			Description: "The TCP keepalive settings are fixed."},
		{Section: SectionGlobal, Key: "tcp_keepalive_probes", Type: TypeInt, Default: "3", Effect: Inert,
			Description: "The TCP keepalive settings are fixed."},

		{Section: SectionNode, Key: "ip", Type: TypeList, Default: "required",
			Description: "[Addresses](../operations/deployment.md#addresses) or host names that peers and clients try " +
				"in order. By default the node listens on them, or with a host name on all addresses of its machine."},
		{Section: SectionNode, Key: "client_port", Type: TypeInt, Default: "required",
			Range:       ports,
			Description: "TCP port for client connections."},
		{Section: SectionNode, Key: "messaging_port", Type: TypeInt, Default: "required",
			Range:       ports,
			Description: "TCP port for connections from other nodes."},
		{Section: SectionNode, Key: "admin_port", Type: TypeInt, Extension: true,
			Range: ports,
			Description: "TCP port of the HTTP admin server (`/`, `/statusz`, `/livez`, `/readyz`, `/metrics`). If " +
				"unset, the admin server is disabled."},
		{Section: SectionNode, Key: "admin_ip", Type: TypeString, Default: "127.0.0.1", Extension: true,
			Description: "Address on which the admin server listens. If it is a host name that also appears in `ip`, " +
				"the server listens on all addresses of the machine. Any other host name is resolved once at " +
				"startup."},
		{Section: SectionNode, Key: "etcd_port", Type: TypeInt, Extension: true,
			Range: ports,
			Description: "TCP port for [etcd clients](../guides/etcd.md). It uses the TLS settings of the client " +
				"port. If unset, this node does not serve the etcd API. The master does not need the option. It is " +
				"not allowed on witnesses or read-only nodes. If any node has this option, the default lease period " +
				"of all nodes is 750 ms."},
		{Section: SectionNode, Key: "etcd_urls", Type: TypeList, Extension: true,
			Description: "URLs that the etcd member list gives for this node, instead of `ip` and `etcd_port`."},
		{Section: SectionNode, Key: "client_listen", Type: TypeList, Extension: true,
			Description: "`HOST` or `HOST:PORT` addresses on which the client port listens instead of `ip`."},
		{Section: SectionNode, Key: "messaging_listen", Type: TypeList, Extension: true,
			Description: "Like `client_listen`, for the messaging port."},
		{Section: SectionNode, Key: "etcd_listen", Type: TypeList, Extension: true,
			Description: "Like `client_listen`, for the etcd port."},
		{Section: SectionNode, Key: "admin_listen", Type: TypeList, Extension: true,
			Description: "Like `client_listen`, for the admin port. Commands dial `admin_ip` if set, or else `ip`."},
		{Section: SectionNode, Key: "etcd_progress_ms", Type: TypeInt, Default: "5000", Extension: true,
			Range: Range{100, 3_600_000}, field: &n.EtcdProgress, unit: time.Millisecond,
			Description: "Interval in milliseconds between progress notifications to idle etcd watchers that request " +
				"them."},
		{Section: SectionNode, Key: "home", Type: TypeString, Default: "required",
			Description: "Data directory of the node, which contains the store file `NODE.db`. It must exist."},
		{Section: SectionNode, Key: "tlog_dir", Type: TypeString, Default: "home",
			Description: "Directory of the transaction log. It must exist."},
		{Section: SectionNode, Key: "log_dir", Type: TypeString, Default: "home",
			Description: "Directory of the log file `NODE.log`. It must exist."},
		{Section: SectionNode, Key: "log_level", Type: TypeString, Default: "required",
			Description: "One of `debug`, `info`, `notice`, `warning`, `error` or `fatal`. Any other value selects " +
				"`debug`."},
		{Section: SectionNode, Key: "log_sinks", Type: TypeList, Default: "log_dir/NODE.log",
			Description: "Destinations for log output, each a path, a `file://` URL or `console:`. Other destinations " +
				"are skipped with a warning."},
		{Section: SectionNode, Key: "learner", Type: TypeBool, Default: "false",
			Description: "Makes the node replicate the log without voting, until it is promoted with `arakoon " +
				"member`. Listing a learner in `cluster` is optional."},
		{Section: SectionNode, Key: "datacentre", Type: TypeString, Extension: true,
			Description: "Name of the node's datacentre, which is recorded when the node becomes a member. Required " +
				"for voters if `quorum_rule = locality`."},
		{Section: SectionNode, Key: "witness", Type: TypeBool, Default: "false",
			Description: "Makes the node a witness, which votes and stores the log but never serves data or becomes " +
				"master."},
		{Section: SectionNode, Key: "tlx_dir", Type: TypeString, Default: "tlog_dir",
			Description: "Directory of the compressed log segments (`NNN.tlx`). It must exist."},
		{Section: SectionNode, Key: "tlf_dir", Type: TypeString, Default: "tlog_dir",
			Description: "Older name for `tlx_dir`. If both are set, `tlx_dir` is used."},
		{Section: SectionNode, Key: "head_dir", Type: TypeString, Default: "tlx_dir",
			Description: "Directory of `head.db`, which is a copy of the store that a collapse writes. A node without " +
				"a store file starts from this copy. On a witness, `head.db` is the store file itself. The directory " +
				"must exist."},
		{Section: SectionNode, Key: "max_connections", Type: TypeInt, Default: "value in [global]",
			Extension: true,
			Range:     connections, field: &n.MaxConnections, adaptive: true,
			Description: "Maximum number of connections to this node's client and etcd ports together. Overrides the " +
				"value in `[global]`."},
		{Section: SectionNode, Key: "store_cache", Type: TypeSize, Default: "value in [global]", Extension: true,
			Range: cacheSizes, field: &n.StoreCache, adaptive: true,
			Description: "Size of this node's page cache. Overrides the value in `[global]`."},
		{Section: SectionNode, Key: "log_config", Type: TypeString,
			Description: "Name of a section that sets the log levels of individual components."},
		{Section: SectionNode, Key: "batched_transaction_config", Type: TypeString, Effect: Inert,
			Description: "The store does not use batched transactions."},
		{Section: SectionNode, Key: "crash_log_sinks", Type: TypeList, Default: "log_dir/NODE",
			Description: "Path prefixes for crash logs. On SIGUSR2, and when the node exits because of an error, it " +
				"writes its last 1000 log lines of all levels to `PATH.debug.TIME`."},
		{Section: SectionNode, Key: "reporting", Type: TypeInt, Default: "300",
			Range: Range{1, math.MaxInt32}, field: &n.Reporting, unit: time.Second,
			Description: "Interval in seconds at which the statistics are logged and reset. Prometheus metrics are " +
				"not reset."},
		{Section: SectionNode, Key: "laggy", Type: TypeBool, Default: "false", Effect: Inert, NoOpValue: "false",
			Description: "The server never drops messages deliberately. Use the simulator to test message loss."},
		{Section: SectionNode, Key: "disable_tlog_compression", Type: TypeBool, Default: "false",
			Description: "Disables log compression on this node, like `log_compression = false`."},
		{Section: SectionNode, Key: "tlog_compression", Type: TypeString, Default: "snappy",
			Description: "`none` disables log compression on this node. Both `snappy` and `bz2` select this server's " +
				"own compression format."},
		{Section: SectionNode, Key: "fsync", Type: TypeBool, Effect: Inert, NoOpValue: "true",
			Description: "Every update is synced to disk before it is acknowledged."},
		{Section: SectionNode, Key: "fsync_interval", Type: TypeFloat, Effect: Inert,
			Description: "Every update is synced to disk before it is acknowledged."},
		{Section: SectionNode, Key: "fsync_entries", Type: TypeInt, Effect: Inert,
			Description: "Every update is synced to disk before it is acknowledged."},
		{Section: SectionNode, Key: "__tainted_fsync_tlog_dir", Type: TypeBool, Default: "true", Effect: Inert,
			NoOpValue:   "true",
			Description: "Directories are always synced to disk."},
		{Section: SectionNode, Key: "collapse_slowdown", Type: TypeFloat, Effect: Inert,
			Description: "A collapse does not replay the log. Use `head_copy_throttling` to slow down its writes."},
		{Section: SectionNode, Key: "head_copy_throttling", Type: TypeFloat, Default: "0.0",
			Range: Range{0, 1000}, field: &n.HeadThrottling,
			Description: "Slows down the writing of `head.db`. After each MiB, the node pauses for this multiple of " +
				"the time that the write took."},
		{Section: SectionNode, Key: "optimize_db_slowdown", Type: TypeFloat, Default: "0.0", Effect: Inert,
			Description: "The store file always shrinks gradually, a few pages at a time."},
		{Section: SectionNode, Key: "tls_cert", Type: TypeString,
			Description: "Path of the node's certificate, which must be issued to the node's name. If set, the node " +
				"requires mutual TLS for all connections with other nodes."},
		{Section: SectionNode, Key: "tls_key", Type: TypeString,
			Description: "Path of the private key for the node's certificate."},
		{Section: SectionNode, Key: "lease_period", Type: TypeInt, Effect: Inert,
			Description: "Set this option in `[global]` instead. The OCaml Arakoon also ignores it in a node's " +
				"section."},
		{Section: SectionNode, Key: "targets", Type: TypeList, Effect: Tools,
			Description: "The OCaml Arakoon documents this option for learners, but no server reads it."},
		{Section: SectionNode, Key: "wrapper", Type: TypeString, Effect: Tools,
			Description: "Command that Arakoon's management scripts prepend to the server's command line."},

		{Section: SectionLog, Key: "client_protocol", Type: TypeString,
			Description: "Log level for the client port and the periodic statistics."},
		{Section: SectionLog, Key: "paxos", Type: TypeString,
			Description: "Log level for elections, membership and votes."},
		{Section: SectionLog, Key: "tcp_messaging", Type: TypeString,
			Description: "Log level for connections between nodes."},
		{Section: SectionLog, Key: "tlog_map", Type: TypeString,
			Description: "Log level for the recovery of the transaction log at startup."},
		{Section: SectionLog, Key: "server", Type: TypeString,
			Description: "Log level for the admin port."},

		{Section: SectionBatch, Key: "max_entries", Type: TypeInt, Default: "100", Effect: Inert,
			Description: "The store does not use batched transactions."},
		{Section: SectionBatch, Key: "max_size", Type: TypeInt, Default: "100000", Effect: Inert,
			Description: "This option has no effect in the OCaml Arakoon either."},

		{Section: SectionNursery, Key: "cluster_id", Type: TypeString, Effect: Inert,
			Description: "Nurseries are not supported."},
		{Section: SectionNursery, Key: "cluster", Type: TypeList, Effect: Inert,
			Description: "Nurseries are not supported."},
	}
}
