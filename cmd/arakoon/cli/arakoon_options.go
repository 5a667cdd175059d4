package cli

// argKind is the type of an argument of a legacy option.
type argKind uint8

const (
	argString argKind = iota
	argInt
)

// arakoonOption describes an option of the legacy command line, which is that of the OCaml Arakoon.
// Actions usually start with "--" and modifiers with "-".
type arakoonOption struct {
	name string
	args []argKind
	// action is set if the option selects the operation to run. If a command line has several
	// actions, the last one is used.
	action bool
	// unsupported is set if the OCaml Arakoon has the option but this implementation rejects it.
	unsupported bool
	hint        string // explanation or alternative for an unsupported option
	help        string
}

var (
	oneString  = []argKind{argString}
	twoStrings = []argKind{argString, argString}
	nodeArgs   = []argKind{argString, argString, argInt} // argument types for: cluster ID, IP address, port
	// keepArgs holds the argument types of actions that take a cluster ID, an IP address, a port
	// and the number of log files to keep.
	keepArgs = []argKind{argString, argString, argInt, argInt}
)

// arakoonOptions lists all options of the legacy command line.
var arakoonOptions = []arakoonOption{
	{name: "--node", args: oneString, action: true, help: "<name>  run a node in the foreground"},
	{name: "-config", args: oneString, help: "<file>  configuration file (default cfg/arakoon.ini)"},
	{name: "--bootstrap-without", args: oneString, help: "<names>  with --node: same as the flag of arakoon server (not in the OCaml Arakoon)"},
	{name: "-start", help: "  ignored; scripts use it to identify the process"},
	{name: "--set", args: twoStrings, action: true, help: "<key> <value>  set a key"},
	{name: "--set-raw", args: oneString, action: true, help: "<key>  set a key to the contents of standard input"},
	{name: "--get", args: oneString, action: true, help: "<key>  print the value of a key, quoted"},
	{name: "--get-raw", args: oneString, action: true, help: "<key>  print the raw bytes of a value"},
	{name: "--delete", args: oneString, action: true, help: "<key>  delete a key"},
	{name: "--delete-prefix", args: oneString, action: true, help: "<prefix>  delete all keys with a prefix and print their number"},
	{name: "--nop", action: true, help: "  send a no-op through consensus"},
	{name: "--prefix", args: oneString, action: true, help: "<prefix>  list the keys with a prefix"},
	{name: "--range-entries", action: true, help: "  list keys and values from -left (inclusive) to -right (exclusive)"},
	{name: "--rev-range-entries", action: true, help: "  like --range-entries, in descending order"},
	{name: "-left", args: oneString, help: "<key>  start of the range"},
	{name: "-right", args: oneString, help: "<key>  end of the range"},
	{name: "-max_results", args: []argKind{argInt}, help: "<n>  maximum number of results (default 100)"},
	{name: "--user-function", args: oneString, action: true, help: "<name>  call a user function"},
	{name: "-value", args: oneString, help: "<value>  argument of the user function"},
	{name: "--n-values", action: true, help: "  print the number of keys"},
	{name: "--who-master", action: true, help: "  print the name of the master"},
	{name: "--expect-progress-possible", action: true, help: "  print whether a quorum is up to date"},
	{name: "--statistics", action: true, help: "  print the master's statistics"},
	{name: "--node-state", args: oneString, action: true, help: "<node>  print the state of a node"},
	{name: "--node-version", args: oneString, action: true, help: "<node>  print the version of a node"},
	{name: "--ping", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  check that a node responds"},
	{name: "--drop-master", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  make the master step down"},
	{name: "--collapse-remote", args: keepArgs, action: true, help: "<cluster_id> <ip> <port> <n>  remove obsolete log files, keeping at least n, and write head.db"},
	{name: "--backup-db", args: []argKind{argString, argString, argInt, argString}, action: true, help: "<cluster_id> <ip> <port> <file>  back up a follower's store"},
	{name: "--allow-stale", help: "  with --backup-db: accept a backup that may lack acknowledged writes if no other can be taken"},
	{name: "--optimize-db", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  compact a follower's store file"},
	{name: "--defrag-db", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  same as --optimize-db"},
	{name: "--copy-db-to-head", args: keepArgs, action: true, help: "<cluster_id> <ip> <port> <n>  like --collapse-remote, on a follower"},
	{name: "--dump-store", args: oneString, action: true, help: "<file>  print the last applied instance of a store that is not in use"},
	{name: "-dump-values", help: "  also print keys and values"},
	{name: "--verify-db", args: oneString, action: true, help: "<file>  check the integrity of a store that is not in use"},
	{name: "-daemonize", help: "  with --node: run in the background"},
	{name: "-catchup-only", help: "  with --node: catch up with the other nodes, then exit"},
	{name: "-source-node", args: oneString, help: "<name>  with -catchup-only: catch up from this node only"},
	{name: "-autofix", help: "  with --node: ignored, because a node always repairs its files at startup where possible"},
	{name: "--collapse-local", args: []argKind{argString, argInt}, action: true, help: "<node> <n>  like --collapse-remote, for a running or stopped node on this machine"},
	{name: "--inject-as-head", args: twoStrings, action: true, help: "<file> <node>  collapse a node's log up to a backup and install the backup as its head.db"},
	{name: "--force", help: "  with --inject-as-head: replace an unreadable head.db; with --backup-db: replace a more recent backup or that of another cluster"},
	{name: "--inplace", help: "  with --inject-as-head: move the file instead of copying it"},
	{name: "--inspect-cluster", action: true, help: "  back up and dump each node's store into CLUSTER_ID/NODE, and print diff commands"},
	{name: "--inspect-store", args: oneString, action: true, help: "<file>  print the records of a store, starting at -left"},
	{name: "--dev-set-store", args: []argKind{argString, argString, argString}, action: true, help: "<file> <@key> <value>  set a key in a store file, after which nodes refuse to start from it"},
	{name: "--dump-tlog", args: oneString, action: true, help: "<file>  print the entries of a log file"},
	{name: "--truncate-tlog", args: oneString, action: true, help: "<file>  only check the file, because a node truncates a torn write at startup"},
	{name: "--strip-tlog", args: oneString, action: true, help: "<file>  always fail, because log files have no close markers"},
	{name: "--mark-tlog", args: twoStrings, action: true, help: "<file> <text>  only check the file, because nodes do not need close markers"},
	{name: "--unsafe-close-tlog", args: twoStrings, action: true, help: "<file> <node>  same as --mark-tlog"},
	{name: "--benchmark", action: true, help: "  write and read keys, and append the timings to the files c1, c2, ..."},
	{name: "-max_n", args: []argKind{argInt}, help: "<n>  keys per client (default 1000000)"},
	{name: "-key_size", args: []argKind{argInt}, help: "<bytes>  key size, at least 12"},
	{name: "-value_size", args: []argKind{argInt}, help: "<bytes>  value size, at least 10"},
	{name: "-tx_size", args: []argKind{argInt}, help: "<n>  keys per sequence, multi-get and range query (default 100)"},
	{name: "-n_clients", args: []argKind{argInt}, help: "<n>  number of concurrent clients (default 1)"},
	{name: "-scenario", args: oneString, help: "<list>  any of master, set, set_tx, get, multi_get, range, range_entries (default all)"},
	{name: "-tls-ca-cert", args: oneString, help: "<file>  CA certificate of the cluster; enables TLS"},
	{name: "-tls-cert", args: oneString, help: "<file>  client certificate"},
	{name: "-tls-key", args: oneString, help: "<file>  private key of the client certificate"},
	{name: "-tls-version", args: oneString, help: "<version>  minimum TLS version: 1.0, 1.1, 1.2 or 1.3 (default 1.2)"},
	{name: "--version", action: true, help: "  print the version"},
	{name: "-help", action: true, help: "  print this list"},

	{name: "--test-node", args: oneString, action: true, unsupported: true, hint: "use arakoon dev"},
	{name: "--load", args: []argKind{argInt}, action: true, unsupported: true, hint: "use --benchmark"},
	{name: "--nursery-init", args: oneString, action: true, unsupported: true, hint: "nurseries (sharding) are not supported; store all keys in one cluster"},
	{name: "--nursery-migrate", args: []argKind{argString, argString, argString}, action: true, unsupported: true, hint: "nurseries (sharding) are not supported; store all keys in one cluster"},
	{name: "--nursery-delete", args: oneString, action: true, unsupported: true, hint: "nurseries (sharding) are not supported; store all keys in one cluster"},
	{name: "--make-tlog", args: []argKind{argString, argInt}, action: true, unsupported: true, hint: "a node with a handmade log would vote without remembering its promises; a node with empty directories copies the log from a working majority, and arakoon cluster recover continues without one"},
	{name: "--compress-tlog", args: oneString, action: true, unsupported: true, hint: "nodes compress their logs automatically; see log_compression"},
	{name: "-archive", args: oneString, unsupported: true, hint: "nodes compress their logs automatically; see log_compression"},
	{name: "--uncompress-tlog", args: oneString, action: true, unsupported: true, hint: "all tools read compressed log files directly"},
	{name: "--replay-tlogs", args: []argKind{argString, argString, argString}, action: true, unsupported: true, hint: "nodes replay their logs at startup; for files of the OCaml Arakoon, use arakoon import"},
	{name: "-load-plugin", args: oneString, unsupported: true, hint: "user functions are written in Go and built into the binary"},
	{name: "--dev-fiddle-store-i", args: []argKind{argString, argInt}, action: true, unsupported: true, hint: "a store with a wrong instance counter would skip or repeat updates; a node repairs a damaged store by itself, and otherwise names arakoon cluster recover"},
	{name: "--list-tests", action: true, unsupported: true, hint: "run the tests with make test"},
	{name: "--run-all-tests", action: true, unsupported: true, hint: "run the tests with make test"},
	{name: "--run-all-tests-xml", args: oneString, action: true, unsupported: true, hint: "run the tests with make test"},
	{name: "--run-some-tests", args: oneString, action: true, unsupported: true, hint: "run the tests with make test"},
	{name: "--test-repeat", args: []argKind{argInt}, unsupported: true, hint: "run the tests with make test"},
	{name: "--run-system-tests", action: true, unsupported: true, hint: "run the tests with make test"},
}

// findArakoonOption returns the legacy option with the given name, or nil if there is none.
func findArakoonOption(name string) *arakoonOption {
	for i := range arakoonOptions {
		if o := &arakoonOptions[i]; o.name == name {
			return o
		}
	}
	return nil
}

// isArakoonForm reports whether args is a legacy command line, that is, whether the first argument
// is a legacy option. A leading --help is not considered legacy and shows the regular help.
func isArakoonForm(args []string) bool {
	return len(args) > 0 && findArakoonOption(args[0]) != nil
}
