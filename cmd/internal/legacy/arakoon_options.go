package legacy

// argKind is the type of an argument of a legacy option.
type argKind uint8

const (
	argString argKind = iota
	argInt
)

// Option describes an option of the legacy command line, which is that of the OCaml Arakoon.
// Actions usually start with "--" and modifiers with "-".
type Option struct {
	Name string
	args []argKind
	// action is set if the option selects the operation to run. If a command line has several
	// actions, the last one is used.
	action bool
	// Unsupported is set if the OCaml Arakoon has the option but this implementation rejects it.
	Unsupported bool
	Hint        string // explanation or alternative for an unsupported option
	Help        string
}

var (
	oneString  = []argKind{argString}
	twoStrings = []argKind{argString, argString}
	nodeArgs   = []argKind{argString, argString, argInt} // argument types for: cluster ID, IP address, port
	// keepArgs holds the argument types of actions that take a cluster ID, an IP address, a port
	// and the number of log files to keep.
	keepArgs = []argKind{argString, argString, argInt, argInt}
)

// Options lists all options of the legacy command line.
var Options = []Option{
	{Name: "--node", args: oneString, action: true, Help: "<name>  run a node in the foreground"},
	{Name: "-config", args: oneString, Help: "<file>  configuration file (default cfg/arakoon.ini)"},
	{Name: "--bootstrap-without", args: oneString,
		Help: "<names>  with --node: same as the flag of arakoon server (not in the OCaml Arakoon)"},
	{Name: "-start", Help: "  ignored; scripts use it to identify the process"},
	{Name: "--set", args: twoStrings, action: true, Help: "<key> <value>  set a key"},
	{Name: "--set-raw", args: oneString, action: true, Help: "<key>  set a key to the contents of standard input"},
	{Name: "--get", args: oneString, action: true, Help: "<key>  print the value of a key, quoted"},
	{Name: "--get-raw", args: oneString, action: true, Help: "<key>  print the raw bytes of a value"},
	{Name: "--delete", args: oneString, action: true, Help: "<key>  delete a key"},
	{Name: "--delete-prefix", args: oneString, action: true,
		Help: "<prefix>  delete all keys with a prefix and print their number"},
	{Name: "--nop", action: true, Help: "  send a no-op through consensus"},
	{Name: "--prefix", args: oneString, action: true, Help: "<prefix>  list the keys with a prefix"},
	{Name: "--range-entries", action: true, Help: "  list keys and values from -left (inclusive) to -right (exclusive)"},
	{Name: "--rev-range-entries", action: true, Help: "  like --range-entries, in descending order"},
	{Name: "-left", args: oneString, Help: "<key>  start of the range"},
	{Name: "-right", args: oneString, Help: "<key>  end of the range"},
	{Name: "-max_results", args: []argKind{argInt}, Help: "<n>  maximum number of results (default 100)"},
	{Name: "--user-function", args: oneString, action: true, Help: "<name>  call a user function"},
	{Name: "-value", args: oneString, Help: "<value>  argument of the user function"},
	{Name: "--n-values", action: true, Help: "  print the number of keys"},
	{Name: "--who-master", action: true, Help: "  print the name of the master"},
	{Name: "--expect-progress-possible", action: true, Help: "  print whether a quorum is up to date"},
	{Name: "--statistics", action: true, Help: "  print the master's statistics"},
	{Name: "--node-state", args: oneString, action: true, Help: "<node>  print the state of a node"},
	{Name: "--node-version", args: oneString, action: true, Help: "<node>  print the version of a node"},
	{Name: "--ping", args: nodeArgs, action: true, Help: "<cluster_id> <ip> <port>  check that a node responds"},
	{Name: "--drop-master", args: nodeArgs, action: true, Help: "<cluster_id> <ip> <port>  make the master step down"},
	{Name: "--collapse-remote", args: keepArgs, action: true,
		Help: "<cluster_id> <ip> <port> <n>  remove obsolete log files, keeping at least n, and write head.db"},
	{Name: "--backup-db", args: []argKind{argString, argString, argInt, argString}, action: true,
		Help: "<cluster_id> <ip> <port> <file>  back up a follower's store"},
	{Name: "--allow-stale", Help: "  with --backup-db: accept a backup that may lack acknowledged writes if no other " +
		"can be taken"},
	{Name: "--optimize-db", args: nodeArgs, action: true,
		Help: "<cluster_id> <ip> <port>  compact a follower's store file"},
	{Name: "--defrag-db", args: nodeArgs, action: true, Help: "<cluster_id> <ip> <port>  same as --optimize-db"},
	{Name: "--copy-db-to-head", args: keepArgs, action: true,
		Help: "<cluster_id> <ip> <port> <n>  like --collapse-remote, on a follower"},
	{Name: "--dump-store", args: oneString, action: true,
		Help: "<file>  print the last applied instance of a store that is not in use"},
	{Name: "-dump-values", Help: "  also print keys and values"},
	{Name: "--verify-db", args: oneString, action: true, Help: "<file>  check the integrity of a store that is not in use"},
	{Name: "-daemonize", Help: "  with --node: run in the background"},
	{Name: "-catchup-only", Help: "  with --node: catch up with the other nodes, then exit"},
	{Name: "-source-node", args: oneString, Help: "<name>  with -catchup-only: catch up from this node only"},
	{Name: "-autofix", Help: "  with --node: ignored, because a node always repairs its files at startup where possible"},
	{Name: "--collapse-local", args: []argKind{argString, argInt}, action: true,
		Help: "<node> <n>  like --collapse-remote, for a running or stopped node on this machine"},
	{Name: "--inject-as-head", args: twoStrings, action: true,
		Help: "<file> <node>  collapse a node's log up to a backup and install the backup as its head.db"},
	{Name: "--force", Help: "  with --inject-as-head: replace an unreadable head.db; with --backup-db: " +
		"replace a more recent backup or that of another cluster"},
	{Name: "--inplace", Help: "  with --inject-as-head: move the file instead of copying it"},
	{Name: "--inspect-cluster", action: true, Help: "  back up and dump each node's store into CLUSTER_ID/NODE, " +
		"and print diff commands"},
	{Name: "--inspect-store", args: oneString, action: true,
		Help: "<file>  print the records of a store, starting at -left"},
	{Name: "--dev-set-store", args: []argKind{argString, argString, argString}, action: true,
		Help: "<file> <@key> <value>  set a key in a store file, after which nodes refuse to start from it"},
	{Name: "--dump-tlog", args: oneString, action: true, Help: "<file>  print the entries of a log file"},
	{Name: "--truncate-tlog", args: oneString, action: true,
		Help: "<file>  only check the file, because a node truncates a torn write at startup"},
	{Name: "--strip-tlog", args: oneString, action: true,
		Help: "<file>  always fail, because log files have no close markers"},
	{Name: "--mark-tlog", args: twoStrings, action: true,
		Help: "<file> <text>  only check the file, because nodes do not need close markers"},
	{Name: "--unsafe-close-tlog", args: twoStrings, action: true, Help: "<file> <node>  same as --mark-tlog"},
	{Name: "--benchmark", action: true, Help: "  overwrite and read the keys 000000000000, 000000000001, ..., " +
		"leave them in the cluster, and append the timings to the files c1, c2, ..."},
	{Name: "-max_n", args: []argKind{argInt}, Help: "<n>  keys per client (default 1000000)"},
	{Name: "-key_size", args: []argKind{argInt}, Help: "<bytes>  key size, at least 12"},
	{Name: "-value_size", args: []argKind{argInt}, Help: "<bytes>  value size, at least 10"},
	{Name: "-tx_size", args: []argKind{argInt}, Help: "<n>  keys per sequence, multi-get and range query (default 100)"},
	{Name: "-n_clients", args: []argKind{argInt}, Help: "<n>  number of concurrent clients (default 1)"},
	{Name: "-scenario", args: oneString, Help: "<list>  any of master, set, set_tx, get, multi_get, range, " +
		"range_entries (default all)"},
	{Name: "-tls-ca-cert", args: oneString, Help: "<file>  CA certificate of the cluster; enables TLS"},
	{Name: "-tls-cert", args: oneString, Help: "<file>  client certificate"},
	{Name: "-tls-key", args: oneString, Help: "<file>  private key of the client certificate"},
	{Name: "-tls-version", args: oneString, Help: "<version>  minimum TLS version: 1.0, 1.1, 1.2 or 1.3 (default 1.2)"},
	{Name: "--version", action: true, Help: "  print the version"},
	{Name: "-help", action: true, Help: "  print this list"},

	{Name: "--test-node", args: oneString, action: true, Unsupported: true, Hint: "use arakoon dev"},
	{Name: "--load", args: []argKind{argInt}, action: true, Unsupported: true, Hint: "use --benchmark"},
	{Name: "--nursery-init", args: oneString, action: true, Unsupported: true,
		Hint: "nurseries (sharding) are not supported; store all keys in one cluster"},
	{Name: "--nursery-migrate", args: []argKind{argString, argString, argString}, action: true, Unsupported: true,
		Hint: "nurseries (sharding) are not supported; store all keys in one cluster"},
	{Name: "--nursery-delete", args: oneString, action: true, Unsupported: true,
		Hint: "nurseries (sharding) are not supported; store all keys in one cluster"},
	{Name: "--make-tlog", args: []argKind{argString, argInt}, action: true, Unsupported: true,
		Hint: "a node with a handmade log would vote without remembering its promises; " +
			"a node with empty directories copies the log from a working majority, " +
			"and arakoon cluster recover continues without one"},
	{Name: "--compress-tlog", args: oneString, action: true, Unsupported: true,
		Hint: "nodes compress their logs automatically; see log_compression"},
	{Name: "-archive", args: oneString, Unsupported: true,
		Hint: "nodes compress their logs automatically; see log_compression"},
	{Name: "--uncompress-tlog", args: oneString, action: true, Unsupported: true,
		Hint: "all tools read compressed log files directly"},
	{Name: "--replay-tlogs", args: []argKind{argString, argString, argString}, action: true, Unsupported: true,
		Hint: "nodes replay their logs at startup; for files of the OCaml Arakoon, use arakoon cluster import"},
	{Name: "-load-plugin", args: oneString, Unsupported: true,
		Hint: "user functions are written in Go and built into the binary"},
	{Name: "--dev-fiddle-store-i", args: []argKind{argString, argInt}, action: true, Unsupported: true,
		Hint: "a store with a wrong instance counter would skip or repeat updates; " +
			"a node repairs a damaged store by itself, and otherwise names arakoon cluster recover"},
	{Name: "--list-tests", action: true, Unsupported: true, Hint: "run the tests with make test"},
	{Name: "--run-all-tests", action: true, Unsupported: true, Hint: "run the tests with make test"},
	{Name: "--run-all-tests-xml", args: oneString, action: true, Unsupported: true, Hint: "run the tests with make test"},
	{Name: "--run-some-tests", args: oneString, action: true, Unsupported: true, Hint: "run the tests with make test"},
	{Name: "--test-repeat", args: []argKind{argInt}, Unsupported: true, Hint: "run the tests with make test"},
	{Name: "--run-system-tests", action: true, Unsupported: true, Hint: "run the tests with make test"},
}

// FindOption returns the legacy option with the given name, or nil if there is none.
func FindOption(name string) *Option {
	for i := range Options {
		if o := &Options[i]; o.Name == name {
			return o
		}
	}
	return nil
}

// IsCommandLine reports whether args is a legacy command line, that is, whether the first argument
// is a legacy option. A leading --help is not considered legacy and shows the regular help.
func IsCommandLine(args []string) bool {
	return len(args) > 0 && FindOption(args[0]) != nil
}
