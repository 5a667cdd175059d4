package cli

// argKind is what an argument of one of Arakoon's own options must be.
type argKind uint8

const (
	argString argKind = iota
	argInt
)

// arakoonOption is one of Arakoon's own options: an action with "--", or a
// modifier with "-".
type arakoonOption struct {
	name string
	args []argKind
	// action options choose what is done; the last one counts.
	action bool
	// missing options are known to Arakoon and not offered here.
	missing bool
	hint    string // why a missing option is, or what to use instead
	help    string
}

var (
	oneString  = []argKind{argString}
	twoStrings = []argKind{argString, argString}
	nodeArgs   = []argKind{argString, argString, argInt}         // cluster_id ip port
	keepArgs   = []argKind{argString, argString, argInt, argInt} // and how many log files stay
)

// arakoonOptions is every option of Arakoon's command line, in its own forms.
var arakoonOptions = []arakoonOption{
	{name: "--node", args: oneString, action: true, help: "<name>  runs a node in the foreground"},
	{name: "-config", args: oneString, help: "<file>  the cluster's configuration (cfg/arakoon.ini)"},
	{name: "--bootstrap-without", args: oneString, help: "<names>  with --node, and not Arakoon's: as for arakoon server"},
	{name: "-start", help: "  no effect; lets scripts recognise the process"},
	{name: "--set", args: twoStrings, action: true, help: "<key> <value>  sets a value"},
	{name: "--set-raw", args: oneString, action: true, help: "<key>  sets a value that is all of standard input"},
	{name: "--get", args: oneString, action: true, help: "<key>  prints a value, quoted"},
	{name: "--get-raw", args: oneString, action: true, help: "<key>  prints the bytes of a value"},
	{name: "--delete", args: oneString, action: true, help: "<key>  deletes a key"},
	{name: "--delete-prefix", args: oneString, action: true, help: "<prefix>  deletes all keys with a prefix, prints how many"},
	{name: "--nop", action: true, help: "  sends a no-op through consensus"},
	{name: "--prefix", args: oneString, action: true, help: "<prefix>  prints the keys with a prefix"},
	{name: "--range-entries", action: true, help: "  prints keys and values from -left up to, not including, -right"},
	{name: "--rev-range-entries", action: true, help: "  the same from -left down to, not including, -right"},
	{name: "-left", args: oneString, help: "<key>  where a range begins"},
	{name: "-right", args: oneString, help: "<key>  where a range ends"},
	{name: "-max_results", args: []argKind{argInt}, help: "<n>  how many results at most (100)"},
	{name: "--user-function", args: oneString, action: true, help: "<name>  calls a user function"},
	{name: "-value", args: oneString, help: "<value>  argument of the user function"},
	{name: "--n-values", action: true, help: "  prints the number of keys"},
	{name: "--who-master", action: true, help: "  prints the name of the master"},
	{name: "--expect-progress-possible", action: true, help: "  prints whether a quorum is up to date"},
	{name: "--statistics", action: true, help: "  prints the master's statistics"},
	{name: "--node-state", args: oneString, action: true, help: "<node>  prints the state of a node"},
	{name: "--node-version", args: oneString, action: true, help: "<node>  prints the version of a node"},
	{name: "--ping", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  asks one node whether it is there"},
	{name: "--drop-master", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  makes the master give up its role"},
	{name: "--collapse-remote", args: keepArgs, action: true, help: "<cluster_id> <ip> <port> <n>  removes all but n log files that the node no longer needs, and writes head.db"},
	{name: "--backup-db", args: []argKind{argString, argString, argInt, argString}, action: true, help: "<cluster_id> <ip> <port> <file>  saves a copy of a slave's store"},
	{name: "--optimize-db", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  shrinks the file of a slave's store"},
	{name: "--defrag-db", args: nodeArgs, action: true, help: "<cluster_id> <ip> <port>  the same"},
	{name: "--copy-db-to-head", args: keepArgs, action: true, help: "<cluster_id> <ip> <port> <n>  as --collapse-remote, on a slave"},
	{name: "--dump-store", args: oneString, action: true, help: "<file>  prints the counter of a store that isn't in use"},
	{name: "-dump-values", help: "  prints keys and values as well"},
	{name: "--verify-db", args: oneString, action: true, help: "<file>  reads all of a store that isn't in use"},
	{name: "-daemonize", help: "  with --node: detaches first"},
	{name: "-catchup-only", help: "  with --node: learns what the others have chosen, and ends"},
	{name: "-source-node", args: oneString, help: "<name>  from that node only"},
	{name: "-autofix", help: "  with --node: no effect; every start repairs what can be repaired"},
	{name: "--collapse-local", args: []argKind{argString, argInt}, action: true, help: "<node> <n>  as --collapse-remote, for a node of -config on this machine; it may be stopped"},
	{name: "--inject-as-head", args: twoStrings, action: true, help: "<file> <node>  shortens a node's log up to a backup, and makes that its head.db"},
	{name: "--force", help: "  also if the present head.db is unreadable"},
	{name: "--inplace", help: "  renames the file in place of copying it"},
	{name: "--inspect-cluster", action: true, help: "  saves and dumps every node's store in CLUSTER_ID/NODE, and prints diff commands"},
	{name: "--inspect-store", args: oneString, action: true, help: "<file>  prints the records of a store, from -left on"},
	{name: "--dev-set-store", args: []argKind{argString, argString, argString}, action: true, help: "<file> <@key> <value>  sets a key in a store file; no node starts from it afterwards"},
	{name: "--dump-tlog", args: oneString, action: true, help: "<file>  prints the entries of one file of a log"},
	{name: "--truncate-tlog", args: oneString, action: true, help: "<file>  changes nothing: every start cuts a torn end"},
	{name: "--strip-tlog", args: oneString, action: true, help: "<file>  fails: this log has no markers"},
	{name: "--mark-tlog", args: twoStrings, action: true, help: "<file> <text>  changes nothing: no start needs a marker"},
	{name: "--unsafe-close-tlog", args: twoStrings, action: true, help: "<file> <node>  the same"},
	{name: "--benchmark", action: true, help: "  writes and reads keys, and appends the times to the files c1, c2, ..."},
	{name: "-max_n", args: []argKind{argInt}, help: "<n>  keys per client (1000000)"},
	{name: "-key_size", args: []argKind{argInt}, help: "<bytes>  at least 12"},
	{name: "-value_size", args: []argKind{argInt}, help: "<bytes>  at least 10"},
	{name: "-tx_size", args: []argKind{argInt}, help: "<n>  keys per sequence, multi-get and range (100)"},
	{name: "-n_clients", args: []argKind{argInt}, help: "<n>  clients at the same time (1)"},
	{name: "-scenario", args: oneString, help: "<list>  of master, set, set_tx, get, multi_get, range, range_entries (all)"},
	{name: "-tls-ca-cert", args: oneString, help: "<file>  the cluster's CA: connect with TLS"},
	{name: "-tls-cert", args: oneString, help: "<file>  the client's certificate"},
	{name: "-tls-key", args: oneString, help: "<file>  its key"},
	{name: "-tls-version", args: oneString, help: "1.0|1.1|1.2|1.3  the lowest version to speak (default 1.2)"},
	{name: "--version", action: true, help: "  prints the version"},
	{name: "-help", action: true, help: "  prints this list"},

	{name: "--test-node", args: oneString, action: true, missing: true, hint: "use: arakoon dev"},
	{name: "--load", args: []argKind{argInt}, action: true, missing: true, hint: "use --benchmark"},
	{name: "--nursery-init", args: oneString, action: true, missing: true, hint: "there is no nursery; one cluster holds all keys"},
	{name: "--nursery-migrate", args: []argKind{argString, argString, argString}, action: true, missing: true, hint: "there is no nursery; one cluster holds all keys"},
	{name: "--nursery-delete", args: oneString, action: true, missing: true, hint: "there is no nursery; one cluster holds all keys"},
	{name: "--make-tlog", args: []argKind{argString, argInt}, action: true, missing: true, hint: "a log that was made by hand would vote without its promises; start the node with empty directories"},
	{name: "--compress-tlog", args: oneString, action: true, missing: true, hint: "a node compresses its log itself; see log_compression"},
	{name: "-archive", args: oneString, missing: true, hint: "a node compresses its log itself; see log_compression"},
	{name: "--uncompress-tlog", args: oneString, action: true, missing: true, hint: "every tool reads compressed files as they are"},
	{name: "--replay-tlogs", args: []argKind{argString, argString, argString}, action: true, missing: true, hint: "a node replays its log at its start; for files of the OCaml Arakoon use: arakoon import"},
	{name: "-load-plugin", args: oneString, missing: true, hint: "user functions are written in Go and built into the binary"},
	{name: "--dev-fiddle-store-i", args: []argKind{argString, argInt}, action: true, missing: true, hint: "a store with a wrong counter would skip or repeat updates; move it away, and the node gets a new one"},
	{name: "--list-tests", action: true, missing: true, hint: "the tests are run by: make test"},
	{name: "--run-all-tests", action: true, missing: true, hint: "the tests are run by: make test"},
	{name: "--run-all-tests-xml", args: oneString, action: true, missing: true, hint: "the tests are run by: make test"},
	{name: "--run-some-tests", args: oneString, action: true, missing: true, hint: "the tests are run by: make test"},
	{name: "--test-repeat", args: []argKind{argInt}, missing: true, hint: "the tests are run by: make test"},
	{name: "--run-system-tests", action: true, missing: true, hint: "the tests are run by: make test"},
}

// findArakoonOption returns the option of that name.
func findArakoonOption(name string) *arakoonOption {
	for i := range arakoonOptions {
		if o := &arakoonOptions[i]; o.name == name {
			return o
		}
	}
	return nil
}

// isArakoonForm reports whether the arguments are in Arakoon's own form: they
// begin with one of its options. (--help is left to the new verbs' help.)
func isArakoonForm(args []string) bool {
	return len(args) > 0 && findArakoonOption(args[0]) != nil
}
