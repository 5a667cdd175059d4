package admission_test

import (
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
)

// A large request waits until enough memory is free, but it does not delay a small request.
func ExampleController() {
	c := admission.New(admission.Limits{Memory: admission.MinMemory})
	var now core.Time // the package has no clock, so the caller supplies the time
	request := func(client string, bytes int64) *admission.Claim {
		conn := c.Open(client)
		claim := conn.NewClaim(admission.Requests, admission.Small) // the size selects the pool
		claim.Owner = client
		if err := c.Acquire(now, &claim, bytes); err != nil {
			log.Fatal(err)
		}
		fmt.Println(client, "waits:", claim.Waiting())
		return &claim
	}
	first := request("alice", 30<<20)
	request("bob", 30<<20)
	request("carol", 10<<10)

	c.Release(first)
	for _, claim := range c.Granted() {
		fmt.Println("granted to", claim.Owner)
	}
	// Output:
	// alice waits: false
	// bob waits: true
	// carol waits: false
	// granted to bob
}
