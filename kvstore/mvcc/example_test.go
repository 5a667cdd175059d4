package mvcc_test

import (
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

// Each write creates a revision, and a read can select an earlier one. As in etcd, an empty key space
// is at revision 1.
func Example() {
	var space mvcctest.Space // in a node, package kvstore provides the Space
	for _, value := range []string{"green", "blue"} {
		result := mvcc.Execute(&space, mvcc.Encode(mvcc.Put{Key: "colour", Value: []byte(value)}))
		if err := result.Err(); err != nil {
			log.Fatal(err)
		}
		fmt.Println("put", value, "at revision", result.Revision)
	}

	const maxResultBytes = 1 << 20
	result := mvcc.Query(&space, mvcc.Range{Span: mvcc.Span{Key: "colour"}, Revision: 2}, maxResultBytes)
	if err := result.Err(); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("value at revision 2: %s\n", result.Entries[0].Value)
	// Output:
	// put green at revision 2
	// put blue at revision 3
	// value at revision 2: green
}
