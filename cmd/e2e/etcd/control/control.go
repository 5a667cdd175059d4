// Package control lets the upstream test suites of Kubernetes and etcd use clusters that another
// process manages. The suites run as children of this module's tests, which serve the requests
// with net/rpc on a loopback port.
//
// The package is not internal, because it is imported by copies of the upstream modules.
package control

import (
	"fmt"
	"net/rpc"
	"os"
	"testing"
)

const (
	// AddressEnv is the environment variable that holds the host:port of the control server.
	AddressEnv = "ARAKOON_E2E_CONTROL"
	// Service is the name under which the server registers its methods.
	Service = "Control"
	// MaxMembers is the size of the largest cluster that a test may request.
	MaxMembers = 3
)

// Spec describes a cluster to create.
type Spec struct {
	Members int
	// EtcdFlags are passed to the members of a real etcd. Arakoon ignores them.
	EtcdFlags []string
}

// Cluster identifies a running cluster.
type Cluster struct {
	ID int
	// Endpoints holds the host:port of each member.
	Endpoints []string
}

// Member identifies a member by the ID of its cluster and its index in Cluster.Endpoints.
type Member struct {
	Cluster int
	Index   int
}

// NewCluster returns a new, empty cluster at revision 1, which is destroyed when the test ends.
// It skips the test if spec asks for more than [MaxMembers] members.
func NewCluster(t testing.TB, spec Spec) Cluster {
	t.Helper()
	if spec.Members > MaxMembers {
		t.Skipf("the test needs %d members, but at most %d are supported", spec.Members, MaxMembers)
	}
	var c Cluster
	if err := call("Create", spec, &c); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := call("Destroy", c.ID, nil); err != nil {
			t.Error(err)
		}
	})
	return c
}

// Kill kills member i with SIGKILL and waits for it to exit.
func (c Cluster) Kill(i int) error {
	return call("Kill", Member{Cluster: c.ID, Index: i}, nil)
}

// Start restarts member i and waits until it is ready.
func (c Cluster) Start(i int) error {
	return call("Start", Member{Cluster: c.ID, Index: i}, nil)
}

func call(method string, request, response any) error {
	client, err := rpc.DialHTTP("tcp", os.Getenv(AddressEnv))
	if err != nil {
		return fmt.Errorf("cannot reach the control server named by %s: %w", AddressEnv, err)
	}
	defer client.Close()
	if err := client.Call(Service+"."+method, request, response); err != nil {
		return fmt.Errorf("control request %s(%+v) failed: %w", method, request, err)
	}
	return nil
}
