// Package libraries runs unchanged libraries for etcd under the simulator. It contains only tests, and is a module of
// its own so that Arakoon does not depend on those libraries. See docs/guides/simtest-findings.md for the results.
//
// Each test checks one promise of a library. A test whose name starts with TestKnownBug passes as long as a seed shows
// that bug. The test of the same name that starts with TestRealEtcd confirms the bug without the simulator.
//
// # Reading order
//
//	helpers_test.go      the settings of the simulation, and concurrent workers
//	concurrency_test.go  etcd's mutex, election and transactional memory
//	recipes_test.go      etcd's experimental queue, barrier and reader/writer lock
//	leasing_test.go      etcd's cache with leases
//	discovery_test.go    etcd's endpoints and mirror, and Go kit's service discovery
//	realetcd_test.go     the same bugs on an etcd server
package libraries
