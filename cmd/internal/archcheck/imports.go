package main

import (
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// importRule lists the packages of this module that non-test code in dir and its subdirectories may
// import. Packages that fall under the same rule may always import each other. If several rules
// match a directory, the one with the longest dir applies.
type importRule struct {
	dir    string
	mayUse []string
	reason string
}

// simtest is the only tree below sim that may import realnet, because it runs real clients and
// servers on simulated machines.
const simtest = "sim/simtest"

// etcdSim is the only part of simtest that may import gRPC.
const etcdSim = simtest + "/etcdsim"

// simCLI implements arakoon-sim. It starts processes and writes files, but never imports realnet.
const simCLI = "sim/cli"

// mutantSwitches is imported only by the instrumented copies that "mutate random" builds.
const mutantSwitches = "sim/mutants/mutant"

// embeddingExample holds the programs of the embedding guide.
const embeddingExample = "realnet/node/internal/counter"

// etcdPort is the etcd API server, the only tree of the server that may import gRPC.
const etcdPort = "realnet/etcd"

// etcdTransport is the contract between the services of the etcd port and its two protocols.
const etcdTransport = etcdPort + "/internal/transport"

// etcdLimits is shared by the node and the protocols of its etcd port.
const etcdLimits = "realnet/internal/etcdlimits"

// importRules defines the allowed dependencies between the packages of this module. The reason of a
// rule is printed when the rule is violated.
var importRules = []importRule{
	{"core/le", nil, "the byte reader must be independent of every format that uses it"},
	{"core", []string{"core/le"}, "the protocol is a pure function and must not depend on any other layer"},
	{"core/disk", nil, "the disk interface is the lowest layer of the storage stack"},
	{"core/disk/simdisk", []string{"core/disk"}, "the simulated disk depends only on the interface that it implements"},
	{"core/connorder", nil, "the simulator and the server share these ordering rules, which are independent of the request type"},
	{"core/admission", []string{"core"}, "admission decisions are deterministic and independent of any port or state machine"},
	{"core/frame", []string{"core"}, "the simulator and the server share this code, which only encodes and validates protocol messages"},
	{"core/tlog", []string{"core", "core/disk", "core/le"}, "the log only stores protocol records on a disk"},
	{"core/replica", []string{"core", "core/admission", "core/disk", "core/le", "core/tlog"}, "the replica connects the protocol to the log, and uses the state machine only through an interface"},
	{"kvstore/command", nil, "the store, the model and the clients all import the command types, so these must have no dependencies"},
	{"kvstore/watch", nil, "clients import this package, so it must have no dependencies"},
	{"kvstore/internal/memtree", nil, "the sorted map must be independent of the values that it stores"},
	{"kvstore/mvcc", nil, "the MVCC store accesses its storage only through an ordered map interface"},
	{"kvstore/mvcc/lessor", []string{"core", "core/admission", "core/le", "kvstore/command", "kvstore/mvcc"},
		"the lessor receives the time as an argument and must not depend on the store or the replica"},
	{"kvstore/mvcc/locks", []string{"kvstore/mvcc"}, "the rules of locks only produce requests, which the server and the simulator execute"},
	{"kvstore/changefeed", []string{"core", "kvstore/command", "kvstore/watch"}, "the change feed uses the store only through an interface and must not depend on the server or the simulator"},
	{"kvstore/function", []string{"kvstore/command"}, "applications link their user functions into both servers and clients"},
	{"kvstore/function/functiontest", []string{"core", "kvstore", "kvstore/command"}, "testing a user function requires only the state machine"},
	{"kvstore/auth", []string{"core/le", "kvstore/command"}, "authorization depends only on the command, never on the stored data"},
	{"kvstore/tree", []string{"core", "core/disk"}, "the store file must be independent of the meaning of its entries"},
	{"kvstore/tree/treetest", []string{"core", "core/disk", "core/disk/simdisk", "kvstore/tree"}, "crash tests of the store file require only the simulated disk"},
	{"kvstore/archive/archivetest", []string{"core", "core/disk/simdisk", "kvstore", "kvstore/archive", "kvstore/command"}, "writing an archive for a test requires only the state machine and the simulated disk"},
	{"kvstore/archive", []string{"core", "core/disk", "core/le", "core/replica", "kvstore"}, "the simulator, the server and the commands share this code, which accesses storage only through an interface"},
	{"kvstore/advice", []string{"core", "core/replica", "core/tlog"},
		"the ports, the commands and the simulator share these texts, which depend only on the facts that core reports"},
	{"kvstore/changelist", []string{"core", "kvstore", "kvstore/archive", "kvstore/command", "kvstore/mvcc"}, "changes are found by replaying an archive, without access to a node"},
	{"kvstore/recovery", []string{"core", "core/disk", "core/le", "core/replica", "core/tlog", "kvstore", "kvstore/advice", "kvstore/archive", "kvstore/auth", "kvstore/command", "kvstore/mvcc", "kvstore/tree"}, "the simulator and the command share these steps, which access files only through the disk interface"},
	{"kvstore", []string{"core", "core/admission", "core/disk", "core/le", "kvstore/auth", "kvstore/command", "kvstore/tree", "kvstore/changefeed", "kvstore/watch", "kvstore/mvcc", "kvstore/mvcc/lessor", "kvstore/internal/memtree"}, "the state machine depends only on the basic protocol types, the disk and its own subpackages"},
	{"model", []string{"core", "kvstore/command"}, "the reference model must not share code with the implementation that it checks"},
	{"model/revisions", []string{"kvstore/mvcc"}, "the reference model may use the MVCC types, but must not share any logic with the implementation"},
	{"sim/internal/trace", nil, "trace events are plain data without dependencies"},
	{"sim/internal/exception", nil, "the table of exceptions is plain data without dependencies"},
	{"sim/internal/choice", []string{"core"}, "random decisions refer only to message kinds and must not depend on the simulated cluster"},
	{"sim/internal/config", []string{"core", "core/replica", "core/tlog", "kvstore/command", "sim/internal/choice"}, "options describe a run and must not depend on the code that executes it"},
	{"sim/internal/oracle", []string{"core", "core/disk/simdisk", "model", "kvstore", "kvstore/tree", "kvstore/command", "sim/internal/choice", "sim/internal/config", "sim/internal/exception", "kvstore/watch", "kvstore/mvcc/lessor", "kvstore/mvcc"}, "the oracle must not access the internal state of a node"},
	{"sim/internal/simnet", []string{"core", "core/frame", "sim/internal/choice", "sim/internal/config", "sim/internal/oracle", "sim/internal/trace"}, "the simulated network accesses the rest of the simulation only through an interface"},
	{"sim/internal/workload", []string{"core", "kvstore/command", "sim/internal/choice", "sim/internal/config"}, "the workload only generates operations and must not depend on the simulated cluster"},
	{"sim/internal/cluster", []string{"core", "core/connorder", "core/disk", "core/disk/simdisk", "core/replica", "kvstore", "kvstore/advice", "kvstore/archive", "kvstore/command", "kvstore/mvcc", "kvstore/recovery", "kvstore/tree", "model", "sim/internal/choice", "sim/internal/config", "sim/internal/exception", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload", "sim/internal/trace"}, "the simulated cluster must not depend on the server, or on the packages that check and replay runs"},
	{"sim/internal/watchers", []string{"kvstore", "kvstore/changefeed", "kvstore/watch", "sim/internal/choice", "sim/internal/cluster", "sim/internal/oracle", "sim/internal/trace"}, "simulated watchers only read the state that nodes have published"},
	{"sim/internal/mvccclients", []string{"core", "kvstore", "kvstore/command", "kvstore/mvcc", "kvstore/mvcc/lessor", "kvstore/mvcc/locks", "kvstore/mvcc/mvcctest", "model", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/exception", "sim/internal/oracle", "sim/internal/trace", "sim/internal/workload"}, "simulated clients only submit updates and read applied state"},
	{"sim/spectrace", []string{"core", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "core/replica", "sim/internal/oracle"}, "the spec tracer only observes a run and must not influence it"},
	{"sim/internal/fault", []string{"core", "core/disk/simdisk", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/trace"}, "faults act on the simulated cluster only from outside"},
	{"sim/internal/check", []string{"core", "core/disk", "core/disk/simdisk", "core/replica", "core/tlog", "kvstore", "kvstore/advice", "kvstore/archive", "kvstore/command", "kvstore/recovery", "kvstore/tree", "model", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/exception", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/trace", "sim/internal/workload"}, "the checks observe the simulated cluster, and must not depend on its clients or on the tools that replay runs"},
	{"sim/internal/stage", []string{"core", "core/replica", "kvstore/command", "sim/internal/cluster", "sim/internal/config", "sim/internal/simnet", "sim/internal/workload"}, "a stage only controls the simulated cluster, so that the tests of the checks can use it"},
	{"sim/internal/steps", []string{"core", "kvstore/advice", "kvstore/command", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/stage", "sim/internal/trace"}, "handwritten steps act on the simulated cluster only from outside"},
	{"sim", []string{"sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/fault", "sim/internal/watchers", "sim/internal/mvccclients", "sim/internal/check", "sim/internal/stage"}, "this package only combines the parts of a run, and must not depend on the tools that are built on it"},
	{"sim/internal/replay", []string{"core", "core/disk/simdisk", "core/replica", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/exception", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload", "sim/internal/check", "sim/internal/steps"}, "replay runs complete simulations and must not inspect their internal state"},
	{"sim/internal/timeline", []string{"core", "core/frame", "kvstore/advice", "kvstore/command", "model", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/simnet", "sim/internal/workload", "sim/internal/trace", "sim/internal/check"}, "the timeline only observes a run and must not influence it"},
	{"sim/internal/whatif", []string{"sim/internal/check", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/page", "sim/internal/replay", "sim/internal/steps", "sim/internal/timeline", "sim/internal/trace"}, "the editor changes a run only through its schedule, and must also build as WebAssembly"},
	{"sim/internal/page", []string{"sim/internal/timeline"}, "the HTML page only renders the data of a timeline"},
	{"sim/internal/scenario", []string{"core", "core/disk/simdisk", "core/replica", "core/tlog", "kvstore", "kvstore/advice", "kvstore/command", "kvstore/mvcc", "sim", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/trace", "sim/internal/stage", "sim/internal/replay", "sim/internal/steps"}, "scenarios may use only the packages that are available to the simulator's tests"},
	{simCLI, []string{"core", "kvstore", "model", "sim"}, "the simulator's command line drives all parts of the simulator"},
	{mutantSwitches, nil, "any package may be instrumented, so the mutation switches must have no dependencies"},
	{simtest, []string{"core", "core/disk", "core/disk/simdisk", "core/replica", "kvstore", "kvstore/advice", "kvstore/command", "kvstore/mvcc", "kvstore/mvcc/lessor", "model", "realnet", "realnet/client", "realnet/node", "realnet/peer", "realnet/wire", "sim/internal/choice", "sim/internal/cluster", "sim/internal/config", "sim/internal/oracle", "sim/internal/page", "sim/internal/timeline", "sim/internal/trace"}, "simtest runs whole nodes through realnet.Config and must not reach into their ports"},
	{simtest + "/examples", []string{"realnet/client"}, "examples may use only the public API, like an application"},
	{etcdSim, []string{"kvstore/mvcc", "realnet", etcdPort, "sim/internal/choice", simtest, simtest + "/internal/history", simtest + "/internal/host"}, "etcdsim only connects etcd's client and the etcd port to simtest"},
	{etcdSim + "/examples", nil, "these examples may use only etcd's client, like an application"},
	{"realnet/address", nil, "clients also parse addresses, so this package must have no dependencies"},
	{"realnet/certs", nil, "clients also load certificates, so this package must have no dependencies"},
	{"realnet/internal/tlslistener", []string{"kvstore/command", "realnet/certs", "realnet/guard"}, "the TLS listener is shared by all ports and must be independent of their protocols"},
	{"realnet/safepath", nil, "the rules for paths are independent of what the files contain"},
	{"realnet/certs/authority", []string{"realnet/certs", "realnet/safepath"},
		"the certificate authority only writes certificate files"},
	{"realnet/internal/site", nil, "the checks for cross-site requests are shared by two ports and must be independent of them"},
	{"realnet/internal/sys", []string{"core"}, "operating system wrappers must be independent of the code that uses them"},
	{"realnet/wire", []string{"core", "kvstore/command"}, "the wire format only encodes messages and commands and must not execute them"},
	{"realnet/clusterinfo", []string{"kvstore/command", "realnet/address"}, "servers and clients share these types, which must not depend on either"},
	{"realnet/client", []string{"kvstore/command", "realnet/address", "realnet/certs", "realnet/clusterinfo", "realnet/wire", "kvstore/watch"}, "importing the client must not link in the server or the store"},
	{"realnet/bucket", []string{"kvstore/archive", "realnet/bucket/destination", "realnet/guard", "realnet/osdisk"}, "a bucket only stores objects and must be independent of their contents"},
	{"realnet/bucket/destination", nil, "the configuration also parses destinations, so this package must have no dependencies"},
	{"realnet/etcdsnapshot", []string{"kvstore/mvcc"}, "etcd's snapshot format only converts keys and leases, and must not depend on a store or a server"},
	{"realnet/config", []string{"core", "realnet/address", "realnet/bucket/destination", "realnet/certs", "realnet/safepath"},
		"the configuration is loaded before any component starts and must not depend on one"},
	{"realnet/internal/epoll", nil, "the poller handles sockets and must be independent of any protocol"},
	{"realnet/guard", []string{"core", "core/admission", "kvstore/command"}, "connection limits are shared by all ports and must be independent of them"},
	{"realnet/watchers", []string{"core", "core/admission", "core/replica", "kvstore", "kvstore/auth", "kvstore/changefeed", "kvstore/mvcc", "realnet/guard"}, "the watcher registry is shared by all ports and must be independent of them"},
	{"realnet/internal/metrics", nil, "metric types must be independent of the code that they measure"},
	{"realnet/host", []string{"core", "core/replica", "realnet/internal/metrics"}, "the thin adapter must know neither the state machine nor a client port"},
	{"realnet/survey", []string{"core", "kvstore/command", "kvstore/recovery", "realnet/certs", "realnet/client", "realnet/clusterinfo"}, "a survey reaches the nodes only as a client"},
	{"realnet/node", []string{"core", "core/replica", "core/tlog", "docs", "kvstore", "kvstore/advice", "kvstore/command", "kvstore/recovery", "kvstore/tree", "realnet", "realnet/certs", "realnet/client", "realnet/config", "realnet/internal/backend", "realnet/internal/sys", "realnet/peer", "realnet/survey"}, "an embedded node must not link the etcd port or the command line"},
	{embeddingExample, []string{"kvstore/function", "realnet/node"}, "examples may use only the supported packages, like an application"},
	{"realnet/peer", []string{"core", "core/frame", "realnet/address", "realnet/certs", "realnet/guard", "realnet/peer/handshake", "realnet/peer/internal/route", "realnet/internal/metrics", "realnet/internal/tlslistener"}, "the peer transport only carries messages and must not depend on the replica or the store"},
	{"realnet/native", []string{"core", "core/admission", "core/connorder", "core/replica", "kvstore", "kvstore/auth", "kvstore/command", "realnet/certs", "realnet/clusterinfo", "realnet/guard", "realnet/host", "realnet/watchers", "realnet/internal/metrics", "realnet/internal/epoll", "realnet/internal/tlslistener", "realnet/wire", "kvstore/changefeed", "kvstore/watch"}, "the native protocol server uses its node through an interface and must not depend on other servers"},
	{"realnet/admin", []string{"core", "core/admission", "core/replica", "kvstore", "kvstore/advice", "kvstore/auth", "kvstore/command", "kvstore/mvcc", "kvstore/tree", "realnet/address", "realnet/certs", "realnet/client", "realnet/clusterinfo", "realnet/internal/backend", "realnet/guard", "realnet/watchers", "realnet/internal/metrics", "realnet/host", "realnet/peer", "realnet/native", "realnet/survey", "realnet/internal/site", "realnet/internal/tlslistener", "realnet/wire", "kvstore/watch"}, "the admin server may query the other servers, but uses its node only through an interface"},
	{"realnet/internal/backend", []string{etcdLimits, "core", "core/replica", "kvstore", "kvstore/auth", "realnet/guard", "realnet/watchers", "realnet/internal/metrics"}, "the backend interface must not depend on its implementation or on the servers that use it"},
	{etcdPort, []string{"core", "core/admission", "core/replica", "kvstore", "kvstore/advice", "kvstore/auth", "kvstore/command", "kvstore/mvcc/lessor", "kvstore/mvcc/locks", "kvstore/mvcc", "realnet/etcdsnapshot", "realnet/internal/backend", "realnet/guard", "realnet/watchers", "realnet/internal/metrics", "realnet/certs", "realnet/internal/tlslistener", etcdTransport, etcdPort + "/internal/h2", etcdPort + "/internal/gateway"}, "the etcd server uses its node through an interface and must not depend on other servers"},
	{etcdLimits, []string{"core/admission", "kvstore/mvcc"}, "the node checks these limits without linking gRPC"},
	{etcdTransport, []string{"core/admission", "core/replica", "kvstore/mvcc", "realnet/guard"},
		"the contract must not depend on the services or the protocols that implement it"},
	{etcdTransport + "/transporttest", []string{"core/admission", "realnet/guard", "realnet/nettest", etcdTransport},
		"the protocols of the etcd port are tested without a node"},
	{etcdPort + "/internal/h2", []string{etcdLimits, "core/admission", "kvstore/mvcc", "realnet/guard", etcdTransport},
		"the HTTP/2 layer accesses the services only through package transport"},
	{etcdPort + "/internal/gateway", []string{etcdLimits, "core/admission", "kvstore/mvcc", "realnet/guard", "realnet/internal/site",
		"realnet/internal/tlslistener", etcdTransport}, "the JSON gateway accesses the services only through package transport"},
	{"realnet", []string{etcdLimits, "core", "core/admission", "core/disk", "core/frame", "core/tlog", "core/replica", "kvstore", "kvstore/advice", "kvstore/auth", "kvstore/tree", "kvstore/command", "kvstore/changefeed", "kvstore/archive", "kvstore/recovery"}, "the server assembles the production components, including the page cache, and must not depend on simulation code"},
	{"cmd", []string{"core", "docs", "kvstore", "model", "sim", "realnet"}, "commands may import only the main package trees of this repository"},
}

// wholeTree reports whether the import rule for ruleDir, which allows the package used, also allows
// its subpackages. Most rules do not. For example, allowing "core" does not allow core/tlog.
func wholeTree(ruleDir, used string) bool {
	return ruleDir == "cmd" || ruleDir == simCLI || used == "model"
}

// thirdParty lists the third-party modules that non-test code in each directory tree may import.
var thirdParty = []struct{ dir, module, reason string }{
	{"core/tlog", "github.com/klauspost/compress", "compression of older log segments"},
	{"kvstore/archive", "github.com/klauspost/compress", "compression of backups"},
	{"kvstore", "github.com/tidwall/btree", "sorted maps with constant-time copies, used alongside the memtable"},
	{"model", "github.com/anishathalye/porcupine", "linearizability checking"},
	{"realnet", "golang.org/x/sys", "system calls that the standard library lacks"},
	{"realnet/admin", "github.com/prometheus/client_golang", "the Prometheus metrics endpoint"},
	{"realnet/admin", "github.com/prometheus/client_model", "the types in the interfaces of that library"},
	{"realnet/bucket", "github.com/minio/minio-go", "the S3 client of continuous backup"},
	{"realnet", "golang.org/x/sync/singleflight", "deduplication of concurrent requests for the same page"},
	{"realnet/etcdsnapshot", "go.etcd.io/etcd/api/v3/mvccpb", "the message for the keys in etcd's snapshots"},
	{"realnet/etcdsnapshot", "google.golang.org/protobuf", "the encoding of the entries in etcd's snapshots"},
	{etcdPort, "go.etcd.io/etcd/api", "etcd's message types and error texts"},
	{etcdPort, "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb", "the messages of etcd's Lock service"},
	{etcdPort, "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb", "the messages of etcd's Election service"},
	{etcdPort, "github.com/grpc-ecosystem/grpc-gateway/v2/runtime", "the runtime of etcd's generated JSON gateway"},
	{etcdPort, "github.com/gorilla/websocket", "the WebSocket protocol of the JSON gateway"},
	{etcdPort + "/internal/h2", "golang.org/x/net/http2", "parsing HTTP/2 frames and compressing headers"},
	{etcdPort, "google.golang.org/grpc", "the transport protocol of etcd clients"},
	{etcdPort, "google.golang.org/protobuf", "the encoding of etcd's messages"},
	{e2eTests + "/kubernetes", "go.etcd.io/etcd/api", "a test connects with the API server's certificate"},
	{e2eTests + "/kubernetes", "google.golang.org/grpc", "a test connects with the API server's certificate"},
	{e2eTests + "/backup", "github.com/minio/minio-go", "listing the unfinished uploads on the S3 server"},
	{e2eTests + "/security", "go.etcd.io/etcd/api", "requests to the etcd port under attack"},
	{e2eTests + "/security", "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb", "unread Observe streams"},
	{e2eTests + "/security", "google.golang.org/grpc", "the client of the etcd port under attack"},
	{e2eTests + "/monitoring", "go.etcd.io/etcd/api", "writing etcd keys for the key browser"},
	{e2eTests + "/faults", "go.etcd.io/etcd/api", "reading from the etcd port of a paused node"},
	{e2eTests + "/recovery", "go.etcd.io/etcd/api", "checking the etcd key space after a disaster"},
	{e2eTests + "/backup", "go.etcd.io/etcd/api", "writing to the etcd key space before a restore"},
	{e2eTests + "/soak", "go.etcd.io/etcd/api", "the workload of the etcd port"},
	{e2eTests + "/soak", "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb", "the clients of the Lock service"},
	{e2eTests + "/soak", "google.golang.org/grpc", "the client of the etcd port"},
	{e2eTests + "/soak", "google.golang.org/protobuf", "the encoding of the JSON gateway's messages"},
	{e2eTests + "/internal/harness", "go.etcd.io/etcd/api", "reading the etcd key space"},
	{e2eTests + "/internal/harness", "google.golang.org/grpc", "the client of the etcd port"},
	{e2eTests + "/internal/kubeload", "go.etcd.io/etcd/api", "a load like that of Kubernetes"},
	{e2eTests + "/internal/kubeload", "google.golang.org/grpc", "the client of the etcd port"},
	{e2eTests + "/scale", "go.etcd.io/etcd/api", "reading the history of the etcd key space around an upgrade"},
	{e2eTests + "/scale", "google.golang.org/grpc", "watching that history"},
	{e2eTests + "/internal/etcdcluster", "go.etcd.io/etcd/api", "finding the leader of a real etcd"},
	{e2eTests + "/internal/etcdcluster", "google.golang.org/grpc", "the client of a real etcd"},
	{etcdSim, "go.etcd.io/etcd/api", "recording the calls of etcd's client"},
	{etcdSim, "go.etcd.io/etcd/client/v3", "the client that programs under test use"},
	{etcdSim, "go.uber.org/zap", "silencing the log of etcd's client"},
	{etcdSim, "google.golang.org/grpc", "a deterministic balancer and dialer for etcd's client"},
	{etcdSim, "google.golang.org/protobuf/proto", "merging the parts of a streamed range"},
	{embeddingExample, "go.etcd.io/etcd/client/v3", "the client of an embedded etcd port"},
	{simtest + "/server", "go.etcd.io/etcd", "the workload of the etcd port"},
	{simtest + "/server", "google.golang.org/grpc", "intercepting and checking the calls of that workload"},
	{simtest + "/server", "google.golang.org/protobuf", "comparing responses, and the encoding of the JSON gateway"},
	{simCLI, "github.com/spf13/cobra", "the commands of arakoon-sim"},
	{simCLI, "github.com/spf13/pflag", "the flags of arakoon-sim"},
	{simCLI, "golang.org/x/sync/errgroup", "limiting the number of concurrent runs"},
	{simCLI, "golang.org/x/sys", "system calls that the standard library lacks"},
	{"cmd/arakoon/internal/accesscmd", "golang.org/x/term", "reading a password without echo"},
	{"cmd", "golang.org/x/sys", "system calls that the standard library lacks"},
	{"cmd", "github.com/spf13/cobra", "command-line subcommands"},
	{"cmd", "github.com/spf13/pflag", "command-line flags"},
	{"cmd", "github.com/HdrHistogram/hdrhistogram-go", "latency histograms in benchmarks"},
	{"cmd", "golang.org/x/sync/errgroup", "limiting the number of concurrent jobs"},
	{"cmd/arakoon/internal/ocaml", "github.com/klauspost/compress", "OCaml Arakoon compresses its log archives with Snappy"},
	{"cmd/arakoon/internal/ocaml/ocamltest", "github.com/dsnet/compress", "the standard library can read bzip2 but cannot write it"},
	{"cmd/arakoon/internal/ocamlimport", "github.com/tidwall/btree", "sorting changes before they are written to the scratch file"},
	{releaseTools, "github.com/google/go-containerregistry", "building the container image, in a separate module"},
}

// testModules lists the third-party modules that any test may import.
var testModules = []string{
	"github.com/stretchr/testify", "pgregory.net/rapid", "go.uber.org/goleak",
	"github.com/rogpeppe/go-internal", "github.com/anishathalye/porcupine",
	"go.etcd.io/bbolt", "go.yaml.in/yaml/v3", "github.com/tidwall/btree", "golang.org/x/sync/errgroup",
}

// stdOnly lists the directories whose non-test code must not import any third-party module, even if
// thirdParty allows it for a parent directory.
var stdOnly = []string{"realnet/address", "realnet/bucket/destination", "realnet/certs", "realnet/client", "realnet/clusterinfo", "realnet/wire", "realnet/config", "kvstore/command", "kvstore/function", "kvstore/watch"}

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
// module root.
func (s *source) checkOwnImport(p token.Pos, used string) []finding {
	dir := s.Dir()
	if below(used, "cmd") && !below(dir, "cmd") {
		return s.at(p, "imports", "%s imports %s: packages outside cmd must not import cmd", dir, used)
	}
	if used == etcdPort && dir != etcdPort && dir != "cmd/arakoon/internal/serve" && dir != etcdSim && !below(dir, embeddingExample) {
		return s.at(p, "imports", "%s imports %s: only serve, etcdsim and the embedding example may import it, so that no other package links gRPC", dir, used)
	}
	if below(used, simtest) && !below(dir, simtest) {
		return s.at(p, "imports", "%s imports %s: only its examples may import it", dir, used)
	}
	if below(dir, "sim") && !below(dir, simtest) && below(used, "realnet") || below(dir, "realnet") && below(used, "sim") {
		return s.at(p, "imports", "%s imports %s: sim and realnet must not depend on each other", dir, used)
	}
	if s.isTest() {
		return nil // tests are exempt from importRules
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
		return nil // package realnet may import all of its subpackages
	}
	return s.at(p, "imports", "%s may not import %s: %s", dir, used, rule.reason)
}

// ruleFor returns the most specific import rule that applies to dir, or nil if there is none.
func ruleFor(dir string) *importRule {
	var best *importRule
	for i := range importRules {
		r := &importRules[i]
		if below(dir, r.dir) && (best == nil || len(r.dir) > len(best.dir)) {
			best = r
		}
	}
	return best
}

// checkThirdParty checks an import of a third-party package.
func (s *source) checkThirdParty(p token.Pos, used string) []finding {
	if s.isTest() || path.Base(s.Dir()) == "disktest" || path.Base(s.Dir()) == "buckettest" || s.Dir() == "realnet/nettest" || below(s.Dir(), e2eTests) {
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
	return s.at(p, "imports", "%s may not import %s: the module is not listed for this directory in cmd/internal/archcheck/imports.go", s.Dir(), used)
}
