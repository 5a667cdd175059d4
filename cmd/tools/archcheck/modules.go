package main

import (
	"go/token"
	"path"
	"slices"
)

// thirdParty lists the third-party modules that non-test code in each directory tree may import.
var thirdParty = []struct{ dir, module, reason string }{
	{"core/tlog", "github.com/klauspost/compress", "compression of older log segments"},
	{"kvstore/archive", "github.com/klauspost/compress", "compression of backups"},
	{"kvstore", "github.com/tidwall/btree", "sorted maps with constant-time copies, used alongside the memtable"},
	{"kvstore", "github.com/zeebo/xxh3", "the fast hash of the digests"},
	{"model", "github.com/anishathalye/porcupine", "linearizability checking"},
	{"realnet", "golang.org/x/sys", "system calls that the standard library lacks"},
	{"realnet/server/admin", "github.com/prometheus/client_golang", "the Prometheus metrics endpoint"},
	{"realnet/server/admin", "github.com/prometheus/client_model", "the types in the interfaces of that library"},
	{"realnet/bucket", "github.com/minio/minio-go", "the S3 client of continuous backup"},
	{"realnet", "golang.org/x/sync/singleflight", "deduplication of concurrent requests for the same page"},
	{"realnet/etcdsnapshot", "go.etcd.io/etcd/api/v3/mvccpb", "the message for the keys in etcd's snapshots"},
	{"realnet/etcdsnapshot", "go.etcd.io/etcd/api/v3/authpb", "the messages for their users and roles"},
	{"realnet/etcdsnapshot", "golang.org/x/crypto/bcrypt", "recognizing the hashes with which etcd accepts a password"},
	{"realnet/etcdsnapshot", "google.golang.org/protobuf", "the encoding of the entries in etcd's snapshots"},
	{etcdPort, "go.etcd.io/etcd/api", "etcd's message types and error texts"},
	{etcdPort, "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb", "the messages of the Lock service"},
	{etcdPort, "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb", "those of the Election service"},
	{etcdPort, "github.com/grpc-ecosystem/grpc-gateway/v2/runtime", "the runtime of etcd's generated JSON gateway"},
	{etcdPort, "golang.org/x/crypto/bcrypt", "etcd's hashes of passwords"},
	{etcdPort, "github.com/gorilla/websocket", "the WebSocket protocol of the JSON gateway"},
	{etcdPort + "/internal/h2", "golang.org/x/net/http2", "parsing HTTP/2 frames and compressing headers"},
	{etcdPort, "google.golang.org/grpc", "the transport protocol of etcd clients"},
	{etcdPort, "google.golang.org/protobuf", "the encoding of etcd's messages"},
	{e2eTests, "go.etcd.io/etcd/api", "requests to the etcd port, and to a real etcd"},
	{e2eTests, "go.etcd.io/etcd/server/v3/etcdserver/api", "the messages of the Lock and Election services"},
	{e2eTests, "google.golang.org/grpc", "the client of the etcd port"},
	{e2eTests, "google.golang.org/protobuf", "the encoding of the JSON gateway's messages"},
	{e2eTests, "github.com/minio/minio-go", "listing the unfinished uploads on the S3 server"},
	{etcdSim, "go.etcd.io/etcd/api", "recording the calls of etcd's client"},
	{etcdSim, "go.etcd.io/etcd/client/v3", "the client that programs under test use"},
	{etcdSim, "go.uber.org/zap", "silencing the log of etcd's client"},
	{etcdSim, "google.golang.org/grpc", "a deterministic balancer and dialer for etcd's client"},
	{etcdSim, "google.golang.org/protobuf/proto", "merging the parts of a streamed range"},
	{embeddingExample, "go.etcd.io/etcd/client/v3", "the client of an embedded etcd port"},
	{simtest + "/internal/wholeserver", "go.etcd.io/etcd", "the workload of the etcd port"},
	{simtest + "/internal/wholeserver", "google.golang.org/grpc", "intercepting and checking the calls of that workload"},
	{simtest + "/internal/wholeserver", "google.golang.org/protobuf", "comparing responses, and the encoding of the JSON gateway"},
	{simCLI, "github.com/spf13/cobra", "the commands of arakoon-sim"},
	{simCLI, "github.com/spf13/pflag", "the flags of arakoon-sim"},
	{simCLI, "golang.org/x/sync/errgroup", "limiting the number of concurrent runs"},
	{simCLI, "golang.org/x/sys", "system calls that the standard library lacks"},
	{"cmd/internal/etcdflags", "go.yaml.in/yaml/v3", "etcd's configuration file"},
	{"cmd/internal/term", "golang.org/x/term", "reading a password without echo"},
	{"cmd", "golang.org/x/sys", "system calls that the standard library lacks"},
	{"cmd", "github.com/spf13/cobra", "command-line subcommands"},
	{"cmd", "github.com/spf13/pflag", "command-line flags"},
	{"cmd", "github.com/HdrHistogram/hdrhistogram-go", "latency histograms in benchmarks"},
	{"cmd", "golang.org/x/sync/errgroup", "limiting the number of concurrent jobs"},
	{"cmd/internal/ocaml", "github.com/klauspost/compress", "OCaml Arakoon compresses its log archives with Snappy"},
	{"cmd/internal/ocaml/ocamltest", "github.com/dsnet/compress", "the standard library can read bzip2 but cannot write it"},
	{"cmd/internal/changelist", "github.com/tidwall/btree", "sorting the keys that an undo restores"},
	{"cmd/internal/ocamlimport", "github.com/tidwall/btree", "sorting changes before they are written to the scratch file"},
	{"cmd/tools/site", "golang.org/x/net/html", "rewriting and checking the links of the site"},
	{releaseTools, "github.com/google/go-containerregistry", "building the container image, in a separate module"},
}

// testModules lists the third-party modules that any test may import.
var testModules = []string{
	"github.com/stretchr/testify", "pgregory.net/rapid", "go.uber.org/goleak",
	"github.com/rogpeppe/go-internal", "github.com/anishathalye/porcupine",
	"go.etcd.io/bbolt", "go.yaml.in/yaml/v3", "github.com/tidwall/btree", "golang.org/x/sync/errgroup",
}

// checkThirdParty checks an import of a third-party package.
func (s *source) checkThirdParty(p token.Pos, used string) []finding {
	dir := s.Dir()
	supportsTests := slices.Contains([]string{"disktest", "buckettest", "nettest"}, path.Base(dir))
	if s.isTest() || supportsTests || below(dir, e2eTests) {
		if slices.ContainsFunc(testModules, func(m string) bool { return below(used, m) }) {
			return nil
		}
	}
	own := layerOf(dir)
	standardOnly := own == commandTypes || own == clientLibrary
	for _, t := range thirdParty {
		if !standardOnly && below(dir, t.dir) && below(used, t.module) {
			return nil
		}
	}
	return s.at(p, "imports", "%s may not import %s: the module is not listed for this directory in %s",
		dir, used, "cmd/tools/archcheck/modules.go")
}
