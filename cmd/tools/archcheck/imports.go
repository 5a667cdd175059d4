package main

import (
	"go/token"
	"slices"
	"strconv"
	"strings"
)

const (
	// simtest is the only tree below sim that may import realnet, because it runs real clients and
	// servers on simulated machines.
	simtest = "sim/simtest"
	// etcdSim is the only part of simtest's API that may import gRPC.
	etcdSim = simtest + "/etcdsim"
	// simCLI implements arakoon-sim. It starts processes and writes files, but never imports realnet.
	simCLI = "sim/cli"
	// mutantSwitches is imported only by the instrumented copies that "mutate random" builds.
	mutantSwitches = "sim/mutants/mutant"
	// embeddingExample holds the programs of the embedding guide.
	embeddingExample = "realnet/node/internal/counter"
	// etcdPort is the etcd API server, the only tree of the server that may import gRPC.
	etcdPort = "realnet/etcd"
)

// layer is a set of packages that may import each other freely. A new import needs a change in this
// file only if it adds a dependency between two layers.
type layer struct {
	// packages holds directories. The suffix "/..." includes all subdirectories. If several patterns
	// of different layers match a package, the longest pattern decides.
	packages []string
	// mayUse lists the other layers that non-test code may import.
	mayUse []*layer
	// reason is printed when the rule is violated.
	reason string
}

// layers holds all layers, each after the layers that it uses.
var layers []*layer

// newLayer adds a layer to layers. The patterns in packages are separated by white space.
func newLayer(packages, reason string, mayUse ...*layer) *layer {
	l := &layer{strings.Fields(packages), mayUse, reason}
	layers = append(layers, l)
	return l
}

// These layers contain the deterministic code.
var (
	// Every layer may use these packages, because any package may report a problem to an operator, or have a rare path.
	leaves = newLayer("core/rare core/remedy",
		"all layers import these types, so they must have no dependencies")
	protocol = newLayer("core core/le",
		"the protocol is a pure function and must not depend on any other layer")
	coreSupport = newLayer("core/...",
		"the disk, the frames and admission control must be independent of the replica and the state machine",
		protocol)
	replica = newLayer("core/replica core/tlog",
		"the replica connects the protocol to the log, and uses the state machine only through an interface",
		protocol, coreSupport)
	commandTypes = newLayer("kvstore/command kvstore/function kvstore/watch",
		"the store, the model and the clients all import these types, so they must have no dependencies")
	mvccStore = newLayer("kvstore/mvcc kvstore/internal/...",
		"the MVCC store accesses its storage only through an ordered map interface")
	stateMachine = newLayer("kvstore/...",
		"the state machine depends only on the basic protocol types and the disk, not on the log or the replica",
		protocol, coreSupport, commandTypes, mvccStore)
	recovery = newLayer("kvstore/advice kvstore/archive/... kvstore/recovery kvstore/startup",
		"the simulator, the server and the commands share this code, so it must not depend on any of them",
		protocol, coreSupport, replica, commandTypes, mvccStore, stateMachine)
	models = newLayer("model/...",
		"the reference models must not share code with the implementation that they check",
		protocol, commandTypes, mvccStore)

	product = []*layer{protocol, coreSupport, replica, commandTypes, mvccStore, stateMachine, recovery}

	oracle = newLayer("sim/internal/choice sim/internal/config sim/internal/exception sim/internal/oracle",
		"the oracle must not access the simulated cluster, whose behaviour it checks",
		with(product, models)...)
	simulator = newLayer("sim/...",
		"the simulator runs only deterministic code",
		with(product, models, oracle)...)
)

// These layers use real files, sockets, clocks or goroutines.
var (
	documents = newLayer("docs/...",
		"the documents only embed text")
	clientLibrary = newLayer("realnet/address realnet/certs realnet/client realnet/clusterinfo realnet/wire",
		"importing the client must not link in the server or the store",
		commandTypes)
	portSupport = newLayer("realnet/guard realnet/internal/metrics realnet/internal/tlslistener",
		"all ports share these packages, which must be independent of the state machine and of any port",
		protocol, coreSupport, commandTypes, clientLibrary)
	adapter = newLayer("realnet/host realnet/osdisk realnet/peer/...",
		"the thin adapter must know neither the state machine nor a client port",
		protocol, coreSupport, replica, clientLibrary, portSupport)
	server = newLayer("realnet/...",
		"an embedded node must link neither gRPC, nor the simulator, nor the command line",
		with(product, documents, clientLibrary, portSupport, adapter)...)
	etcdServer = newLayer(etcdPort+"/...",
		"the etcd port must link neither the simulator nor the command line",
		with(product, clientLibrary, portSupport, server)...)

	simulatedServer = newLayer(simtest+"/...",
		"only etcdsim may link gRPC into a simulation",
		with(product, models, oracle, simulator, clientLibrary, adapter, server)...)
	_ = newLayer(etcdSim,
		"etcdsim only connects etcd's client and the etcd port to simtest",
		mvccStore, oracle, server, etcdServer, simulatedServer)
	_ = newLayer(simtest+"/examples/... "+etcdSim+"/examples/...",
		"examples may use only the public API, like an application",
		clientLibrary)

	secondTranslation = newLayer("cmd/tools/prove/internal/sany/...",
		"the second translation of the proof must share no code with the first")
	_ = newLayer("cmd/...",
		"simtest is a library for tests, which no command may link",
		with(product, models, simulator, documents, clientLibrary, portSupport, adapter, server, etcdServer, secondTranslation)...)
)

// with returns a new list of the given layers.
func with(list []*layer, more ...*layer) []*layer { return slices.Concat(list, more) }

// layerOf returns the layer of the package in dir, or nil if no layer contains that package.
func layerOf(dir string) *layer {
	var best *layer
	bestLength := -1
	for _, l := range layers {
		for _, pattern := range l.packages {
			if pattern == dir {
				return l
			}
			root, isTree := strings.CutSuffix(pattern, "/...")
			if isTree && below(dir, root) && len(root) > bestLength {
				best = l
				bestLength = len(root)
			}
		}
	}
	return best
}

// below reports whether dir is root or one of its subdirectories.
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

// checkOwnImport checks an import of a package in this module. The path used is relative to the
// module root. Tests may cross layers, but must follow the rules between the top-level directories.
func (s *source) checkOwnImport(p token.Pos, used string) []finding {
	dir := s.Dir()
	simUsesRealnet := below(dir, "sim") && !below(dir, simtest) && below(used, "realnet")
	own := layerOf(dir)
	var reason string
	switch {
	case below(used, "cmd") && !below(dir, "cmd"):
		reason = "packages outside cmd must not import cmd"
	case below(used, simtest) && !below(dir, simtest):
		reason = "only its examples may import it"
	case simUsesRealnet, below(dir, "realnet") && below(used, "sim"):
		reason = "sim and realnet must not depend on each other"
	case s.isTest():
		return nil
	case own == nil:
		reason = "the directory belongs to no layer in cmd/tools/archcheck/imports.go"
	case layerOf(used) == own, layerOf(used) == leaves, slices.Contains(own.mayUse, layerOf(used)):
		return nil
	default:
		reason = own.reason
	}
	return s.at(p, "imports", "%s may not import %s: %s", dir, used, reason)
}
