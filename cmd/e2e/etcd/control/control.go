// Package control lets the test suites of Kubernetes use clusters that another process manages.
// The suites run as children of this module's tests, which serve the requests with net/rpc on a
// loopback port.
//
// The package is not internal, because it is imported by a copy of the upstream module.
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
)

// Spec describes a cluster to create.
type Spec struct {
	Members int
}

// Cluster identifies a running cluster.
type Cluster struct {
	ID int
	// Endpoints holds the host:port of each member.
	Endpoints []string
}

// NewCluster returns a new, empty cluster at revision 1, which is destroyed when the test ends.
func NewCluster(t testing.TB, spec Spec) Cluster {
	t.Helper()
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
