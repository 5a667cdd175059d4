package clusterinfo_test

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// This example looks up the addresses of the master in the report of a node.
func ExampleMembership_Find() {
	// A program obtains this report from the Members call of client.Admin.
	membership := clusterinfo.Membership{
		Master: "arakoon_1",
		Members: []clusterinfo.Member{
			{Name: "arakoon_0", IPs: []string{"10.0.0.1"}, ClientPort: 4000},
			{Name: "arakoon_1", IPs: []string{"10.0.0.2"}, ClientPort: 4000},
		},
	}

	if master := membership.Find(membership.Master); master != nil {
		fmt.Println(master.Addresses())
	}
	// Output: [10.0.0.2:4000]
}
