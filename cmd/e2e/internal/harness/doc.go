// Package harness is the framework of the end-to-end tests. It builds the server, runs clusters
// of real processes, and skips tests whose requirements the machine does not meet.
//
// Each suite is a directory below cmd/e2e that contains only test files with the build tag e2e.
// A minimal suite looks like this:
//
//	func TestMain(m *testing.M) { harness.Main(m) }
//
//	func TestClusterStaysConsistentThroughCrashes(t *testing.T) {
//		cluster, master := harness.StartCluster(t, localcluster.Options{})
//		for range harness.Size(20, 2) {
//			require.NoError(t, cluster.Kill(master))
//			...
//		}
//	}
//
// An [Operator] adds commands, waits and reads of both key spaces to a cluster. [Conda], [Pip],
// [Maven] and [Debian] install third-party programs, and [StartProcess] runs them.
// [PauseWithClock] and [Partition] inject faults into nodes that run [MachineBinary], so that the
// arakoon command itself needs no hooks for them.
//
// All suites have the same two flags, -seed and -duration (see [Seed] and [Duration]). Other
// parameters are constants or subtests, except for -lease-period in the security suite, the
// selection of sequences in the operators suite, and the sizes
// of the largest stores (see [Gigabytes]). The standard flag -short selects the shortest form of a
// test that can still detect the failure that the test is about.
//
// A negative control runs a test's scenario against a server with an injected bug (see [Mutant])
// or without a defence, and passes only if the scenario's check detects that. Its name begins with
// TestControl.
//
// A test asserts correctness, but only logs whether it meets a performance target (see [LogAtMost]),
// because speed depends on the machine.
//
// Package cmd/internal/load generates load, and cmd/internal/localcluster manages the processes. Package
// kubeload, beside this one, generates a load like that of Kubernetes.
//
// # Reading order
//
// Suites and clusters:
//
//	harness.go                  running a suite, and skipping tests
//	build.go                    building the server, also at earlier commits
//	cluster.go, etcdcluster.go  creating and starting clusters, also with the etcd API
//	certificate.go              certificates that Arakoon has not issued
//	config.go                   editing the configuration file of a cluster
//	operator.go                 controlling a cluster on behalf of one test
//	data.go                     requests to both client ports that are retried until they succeed
//	wait.go                     polling and sleeping
//
// Faults:
//
//	machine.go                  nodes whose clocks and connections the test controls
//	damage.go                   locating and corrupting the files of a node
//	disk.go, nodedisk.go        the disk space of the machine, and separate file systems for nodes
//	memory.go                   memory limits
//	relay.go, throttle.go       slow links
//	isolate_linux.go            running a test in its own network namespace
//	hosts_linux.go              machines with their own addresses, inside that namespace
//
// Third-party programs and measurements:
//
//	install.go, installers.go   installing programs on first use
//	process.go, s3.go           running a third-party server, such as SeaweedFS for S3
//	measure.go, profile.go      CPU time, medians and profiles
//	usage.go                    the memory of a process and the size of its files
//	results.go                  logging results and writing them to files
package harness
