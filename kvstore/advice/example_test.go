package advice_test

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
)

func ExampleWaiting() {
	status := replica.Status{Name: "n0", Wait: replica.Wait{Reason: replica.WaitDatacentres, Names: []string{"west"}}}
	fmt.Println(advice.Waiting(&status))
	// Output: updates are waiting for datacentre west: restore one of its voters, or waive the datacentre
}

func ExampleExplain() {
	err := advice.Explain(replica.ErrRejected)
	fmt.Println(err)
	fmt.Println(errors.Is(err, replica.ErrRejected))
	// Output:
	// the master rejected the update. Next: check that all nodes have the same size limits
	// true
}
