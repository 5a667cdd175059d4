package main

import (
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// ownRule says which of our packages a folder, with all folders below it, may
// import in code that is not a test. A folder may always import what lies below
// its own rule's folder; the longest matching rule counts.
type ownRule struct {
	dir    string
	mayUse []string
	reason string
}

// simtest is the third host. It is the one place below sim that has goroutines and meets realnet.
const simtest = "sim/simtest"

// simCLI implements arakoon-sim. It starts processes and writes files, but never imports realnet.
const simCLI = "sim/cli"

// mutantSwitches is imported only by the instrumented copies that "mutate random" builds.
const mutantSwitches = "sim/mutants/mutant"

// etcdPort is the one package that links gRPC.
const etcdPort = "realnet/etcd"

// ownRules is the house.
var ownRules = []ownRule{
	{"core/le", nil, "a byte reader knows no format"},
	{"core", []string{"core/le"}, "the protocol is a pure function: it knows nobody"},
	{"core/disk", nil, "the border to storage is below everything that stores"},
	{"core/disk/simdisk", []string{"core/disk"}, "the simulated disk obeys the same interface; production code never imports it"},
	{"core/connorder", nil, "both hosts order the requests of a connection by the same rules, whatever a request is"},
	{"core/frame", []string{"core"}, "the bytes of a connection carry envelopes; both hosts make and judge them by the same code"},
	{"core/tlog", []string{"core", "core/disk", "core/le"}, "the log writes the core's records on a disk"},
	{"core/replica", []string{"core", "core/disk", "core/tlog"}, "the effect loop joins node, log and a state machine it knows by interface"},
	{"kvstore/command", nil, "the vocabulary is shared by store, model and clients, so it drags nothing along"},
	{"kvstore/watch", nil, "clients link it"},
	{"kvstore/internal/memtree", nil, "a sorted map doesn't know what its values mean"},
	{"kvstore/mvcc", nil, "the revised key space knows the store as an ordered map"},
	{"kvstore/mvcc/lessor", []string{"core", "kvstore/command", "kvstore/mvcc"}, "the master's duties are told the time, and know neither store nor Replica"},
	{"kvstore/changefeed", []string{"core", "kvstore/command", "kvstore/watch"}, "a watcher knows the store by an interface, and no host"},
	{"kvstore/function", []string{"kvstore/command"}, "an application's functions are linked by its servers and its clients alike"},
	{"kvstore/function/functiontest", []string{"core", "kvstore", "kvstore/command"}, "functions are tried in the real store"},
	{"kvstore/auth", []string{"core/le", "kvstore/command"}, "what a user may do depends on the command, never on what is stored"},
	{"kvstore/tree", []string{"core", "core/disk"}, "the store file knows instances and a disk, not what its entries mean"},
	{"kvstore/tree/treetest", []string{"core", "core/disk", "core/disk/simdisk", "kvstore/tree"}, "crashes need a disk that can crash"},
	{"kvstore", []string{"core", "core/disk", "kvstore/auth", "kvstore/command", "kvstore/tree", "kvstore/changefeed", "kvstore/watch", "kvstore/mvcc", "kvstore/mvcc/lessor", "kvstore/internal/memtree"}, "the state machine needs Instance, a disk and the vocabulary"},
	{"model", []string{"core", "kvstore/command"}, "an oracle that shares code with what it judges judges nothing"},
	{"model/revisions", []string{"kvstore/mvcc"}, "it takes the vocabulary from there, and no logic"},
	{"sim/internal/trace", nil, "events are plain data for every reader"},
	{"sim/internal/choice", []string{"core"}, "a choice names a message by its kind, and knows nothing of the cluster that asks"},
	{"sim/internal/config", []string{"core", "core/replica", "core/tlog", "kvstore/command", "sim/internal/choice"}, "options say what a run is like, and know nothing of the run"},
	{"sim/internal/oracle", []string{"core", "model", "kvstore", "kvstore/tree", "kvstore/command", "sim/internal/choice", "sim/internal/config", "kvstore/watch", "kvstore/mvcc/lessor", "kvstore/mvcc"}, "what judges nodes never looks into one"},
	{"sim/internal/simnet", []string{"core", "core/frame", "sim/internal/choice", "sim/internal/config", "sim/internal/oracle", "sim/internal/trace"}, "the network asks the run that it is part of by an interface"},
	{"sim/internal/rules", []string{"core", "core/replica", "kvstore/tree", "sim/internal/config", "sim/internal/oracle"}, "values in, violation out: no rule looks into a node"},
	{"sim/internal/cluster", []string{"core", "core/connorder", "core/disk", "core/disk/simdisk", "core/replica", "kvstore", "kvstore/command", "kvstore/tree", "model", "sim/internal/choice", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload", "sim/internal/trace", "sim/internal/rules"}, "host 1 runs production code, never the other host; it knows neither who judges it nor who replays it"},
	{"sim/internal/watchers", []string{"kvstore", "kvstore/changefeed", "kvstore/watch", "sim/internal/choice", "sim/internal/cluster", "sim/internal/oracle", "sim/internal/trace"}, "watchers read what nodes have published, and change nothing"},
	{"sim/internal/mvccclients", []string{"core", "kvstore", "kvstore/command", "kvstore/mvcc", "kvstore/mvcc/mvcctest", "model", "sim/internal/choice", "sim/internal/cluster", "sim/internal/oracle", "sim/internal/trace", "sim/internal/workload"}, "clients send updates and read what nodes have applied"},
	{"sim/spectrace", []string{"core", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config"}, "an observer of a run, which decides nothing"},
	{"sim/internal/fault", []string{"core", "core/disk/simdisk", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/trace"}, "a fault strikes a cluster from outside"},
	{"sim", []string{"core", "core/disk/simdisk", "core/replica", "core/tlog", "kvstore", "kvstore/command", "kvstore/tree", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload", "sim/internal/trace", "sim/internal/fault", "sim/internal/rules", "sim/internal/watchers", "sim/internal/mvccclients"}, "checks that look into a node stand above it"},
	{"sim/internal/replay", []string{"core", "core/disk/simdisk", "core/replica", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload"}, "it runs whole clusters, again and again, and never looks into one"},
	{"sim/internal/timeline", []string{"core", "core/frame", "kvstore/command", "model", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload", "sim/internal/trace"}, "it listens to a run, and changes nothing"},
	{"sim/internal/page", []string{"sim/internal/timeline"}, "it draws what a timeline has collected"},
	{"sim/internal/scenario", []string{"core", "core/disk/simdisk", "core/replica", "core/tlog", "kvstore", "kvstore/command", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/trace"}, "situations are told with what a test of the simulator has"},
	{simCLI, []string{"core", "kvstore", "model", "sim"}, "the simulator's command line drives all parts of the simulator"},
	{mutantSwitches, nil, "any package may be instrumented, so the switches depend on none"},
	{simtest, []string{"core", "core/disk", "core/replica", "kvstore", "kvstore/auth", "kvstore/command", "kvstore/changefeed", "model", "realnet/client", "realnet/guard", "realnet/native", "realnet/wire", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/page", "sim/internal/simnet", "sim/internal/timeline"}, "host 3 puts the client and production's service for clients in front of a simulated cluster"},
	{simtest + "/examples", []string{"realnet/client"}, "a recipe is what an application would write"},
	{"realnet/address", nil, "clients read addresses, too"},
	{"realnet/certs", nil, "clients read certificates, too"},
	{"realnet/certs/authority", []string{"realnet/certs"}, "a CA writes files that others read"},
	{"realnet/internal/tlslistener", []string{"realnet/certs", "realnet/guard"}, "TLS is the same in front of every port, whatever that speaks"},
	{"realnet/internal/sys", []string{"core"}, "what a machine gives has nothing to do with what the node does with it"},
	{"realnet/wire", []string{"core", "kvstore/command"}, "frames carry messages and commands, they do not act on them"},
	{"realnet/client", []string{"kvstore/command", "realnet/address", "realnet/certs", "realnet/wire", "kvstore/watch"}, "a program that links the client links neither server nor store"},
	{"realnet/config", []string{"core", "realnet/address", "realnet/certs"}, "the configuration is read before anything starts; limits come from core"},
	{"realnet/internal/epoll", nil, "it knows sockets, and no protocol"},
	{"realnet/guard", nil, "limits and slots are the same for every port"},
	{"realnet/internal/metrics", nil, "a histogram doesn't know what it measures"},
	{"realnet/peer", []string{"core", "core/frame", "realnet/address", "realnet/certs", "realnet/guard", "realnet/peer/handshake", "realnet/peer/internal/route", "realnet/internal/tlslistener"}, "the transport carries envelopes, and knows neither replica nor store"},
	{"realnet/native", []string{"core", "core/connorder", "core/replica", "kvstore", "kvstore/auth", "kvstore/command", "realnet/certs", "realnet/client", "realnet/guard", "realnet/internal/metrics", "realnet/internal/epoll", "realnet/internal/tlslistener", "realnet/wire", "kvstore/changefeed", "kvstore/watch"}, "the client port knows its node by an interface, and no other port"},
	{"realnet/admin", []string{"core", "core/replica", "kvstore", "kvstore/auth", "kvstore/command", "kvstore/tree", "realnet/address", "realnet/certs", "realnet/client", "realnet/internal/backend", "realnet/guard", "realnet/internal/metrics", "realnet/peer", "realnet/native", "realnet/internal/tlslistener", "realnet/wire", "kvstore/watch"}, "the admin port reads the other ports, and knows its node by an interface"},
	{"realnet/internal/backend", []string{"core", "core/replica", "kvstore", "kvstore/auth", "realnet/certs", "realnet/guard", "realnet/internal/metrics"}, "a border has no code of either side"},
	{etcdPort, []string{"core", "core/replica", "kvstore", "kvstore/auth", "kvstore/command", "kvstore/mvcc/lessor", "kvstore/mvcc", "realnet/internal/backend", "realnet/guard", "realnet/internal/metrics", "realnet/internal/tlslistener"}, "the port of etcd's clients knows its node by an interface, and no other port"},
	{"realnet", []string{"core", "core/disk", "core/frame", "core/tlog", "core/replica", "kvstore", "kvstore/auth", "kvstore/tree", "kvstore/command", "kvstore/changefeed"}, "host 2 runs production code, never the other host; it makes the cache of the store's pages"},
	{"cmd", []string{"core", "docs", "kvstore", "model", "sim", "realnet"}, "commands put everything together"},
}

// wholeTrees are folders that may be imported with all that lies below them.
// Elsewhere "core" means package core alone, not core/tlog.
func wholeTree(ruleDir, used string) bool {
	return ruleDir == "cmd" || ruleDir == simCLI || used == "model"
}

// thirdParty says which modules production code of a folder may import.
var thirdParty = []struct{ dir, module, reason string }{
	{"core/tlog", "github.com/klauspost/compress", "older segments are compressed"},
	{"kvstore", "github.com/tidwall/btree", "sorted maps beside the memtable's entries: copies in constant time"},
	{"model", "github.com/anishathalye/porcupine", "linearizability of histories"},
	{"realnet", "golang.org/x/sys", "system calls that the standard library lacks"},
	{"realnet/admin", "github.com/prometheus/client_golang", "the metrics page"},
	{"realnet", "golang.org/x/sync/singleflight", "a page that is asked for often is made once"},
	{etcdPort, "go.etcd.io/etcd/api", "etcd's messages and the texts of its errors"},
	{etcdPort, "google.golang.org/grpc", "what etcd's clients speak"},
	{etcdPort, "google.golang.org/protobuf", "the encoding of etcd's messages"},
	{simCLI, "github.com/spf13/cobra", "the commands of arakoon-sim"},
	{simCLI, "github.com/spf13/pflag", "the flags of arakoon-sim"},
	{simCLI, "golang.org/x/sync/errgroup", "a bounded number of runs at once"},
	{simCLI, "golang.org/x/sys", "system calls that the standard library lacks"},
	{"cmd", "golang.org/x/sys", "system calls that the standard library lacks"},
	{"cmd", "github.com/spf13/cobra", "the verbs of the command line"},
	{"cmd", "github.com/spf13/pflag", "the flags of the verbs"},
	{"cmd", "github.com/HdrHistogram/hdrhistogram-go", "latencies of benchmarks"},
	{"cmd", "golang.org/x/sync/errgroup", "a bounded number of hunts at once"},
	{"cmd/arakoon/internal/ocaml", "github.com/klauspost/compress", "archives of the OCaml Arakoon are snappy"},
	{"cmd/arakoon/internal/ocaml/ocamltest", "github.com/dsnet/compress", "the standard library reads bzip2, but doesn't write it"},
	{"cmd/arakoon/internal/ocamlimport", "github.com/tidwall/btree", "changes that wait for the scratch file, in order"},
	{releaseTools, "github.com/google/go-containerregistry", "the container image, in a module of its own"},
}

// testModules may be used by tests everywhere.
var testModules = []string{
	"github.com/stretchr/testify", "pgregory.net/rapid", "go.uber.org/goleak",
	"github.com/rogpeppe/go-internal", "github.com/anishathalye/porcupine",
	"go.etcd.io/bbolt", "go.yaml.in/yaml/v3",
}

// stdOnly lists folders whose production code imports no third-party module,
// whatever a rule of a folder above says.
var stdOnly = []string{"realnet/address", "realnet/certs", "realnet/client", "realnet/wire", "realnet/config", "kvstore/command", "kvstore/function", "kvstore/watch"}

// below reports whether dir is root or lies below it.
func below(dir, root string) bool { return dir == root || strings.HasPrefix(dir, root+"/") }

func checkImports(s *source) []finding {
	var all []finding
	for _, spec := range s.AST.Imports {
		used, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			continue
		}
		switch {
		case below(used, modulePath):
			own := strings.TrimPrefix(strings.TrimPrefix(used, modulePath), "/")
			all = append(all, s.checkOwnImport(spec.Pos(), own)...)
		case strings.Contains(strings.Split(used, "/")[0], "."):
			all = append(all, s.checkThirdParty(spec.Pos(), used)...)
		}
	}
	return all
}

// checkOwnImport judges an import of one of our packages, given as a folder.
func (s *source) checkOwnImport(p token.Pos, used string) []finding {
	dir := s.Dir()
	if below(used, "cmd") && !below(dir, "cmd") {
		return s.at(p, "imports", "%s imports %s: nobody imports cmd", dir, used)
	}
	if used == etcdPort && dir != etcdPort && dir != "cmd/arakoon/cli" {
		return s.at(p, "imports", "%s imports %s: only cmd/arakoon/cli does, so that nothing else links gRPC", dir, used)
	}
	if below(used, simtest) && !below(dir, simtest) {
		return s.at(p, "imports", "%s imports %s: only its examples do", dir, used)
	}
	if below(dir, "sim") && !below(dir, simtest) && below(used, "realnet") || below(dir, "realnet") && below(used, "sim") {
		return s.at(p, "imports", "%s imports %s: sim and realnet never meet", dir, used)
	}
	if s.isTest() {
		return nil // a test may hold any two packages against each other
	}
	rule := ruleFor(dir)
	if rule == nil {
		return s.at(p, "imports", "%s has no rule in cmd/internal/archcheck/imports.go", dir)
	}
	if below(used, rule.dir) && ruleFor(used).dir == rule.dir {
		return nil
	}
	for _, may := range rule.mayUse {
		if used == may || wholeTree(rule.dir, may) && below(used, may) {
			return nil
		}
	}
	if rule.dir == "realnet" && below(used, "realnet") {
		return nil // the host puts its own parts together
	}
	return s.at(p, "imports", "%s may not import %s: %s", dir, used, rule.reason)
}

// ruleFor returns the rule of the longest folder above dir.
func ruleFor(dir string) *ownRule {
	var best *ownRule
	for i := range ownRules {
		r := &ownRules[i]
		if below(dir, r.dir) && (best == nil || len(r.dir) > len(best.dir)) {
			best = r
		}
	}
	return best
}

// checkThirdParty judges an import of a module that isn't ours.
func (s *source) checkThirdParty(p token.Pos, used string) []finding {
	if s.isTest() || path.Base(s.Dir()) == "disktest" || s.Dir() == "realnet/nettest" || below(s.Dir(), e2eTests) {
		if slices.ContainsFunc(testModules, func(m string) bool { return below(used, m) }) {
			return nil
		}
	}
	only := slices.ContainsFunc(stdOnly, func(d string) bool { return below(s.Dir(), d) })
	for _, t := range thirdParty {
		if !only && below(s.Dir(), t.dir) && below(used, t.module) {
			return nil
		}
	}
	return s.at(p, "imports", "%s may not import %s: not in the table of modules", s.Dir(), used)
}
