package address_test

import (
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/realnet/address"
)

func ExampleParse() {
	// The unknown field "future" is ignored.
	a, err := address.Parse("10.0.0.1,node1.example.com client=4000 messaging=4010 future=1")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(a.ClientPort)
	fmt.Println(a.Messaging())
	fmt.Println(a)
	// Output:
	// 4000
	// [10.0.0.1:4010 node1.example.com:4010]
	// 10.0.0.1,node1.example.com client=4000 messaging=4010
}
