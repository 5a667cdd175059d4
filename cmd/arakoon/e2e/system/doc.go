// Package system replays on real processes what people report of other stores: a log
// collector that is restarted, a small disk, a machine that is unplugged, a container's
// limit of memory, a listing that takes longer than its limit.
//
//	make outside                                   # all; as root: disks, machines, cgroups
//	make outside OUTSIDE=-test.run=TestSmallDisk   # one
//	make names                                     # host names whose addresses change, Kubernetes
//
// Each test is a situation, and says what people expect of it. Those that need neither
// root nor much time have no build tag and run with all other tests.
//
// cluster_test.go has the nodes and the command line, world_test.go disks, machines and
// limits of memory, network_test.go machines that have a resolver.
package system
