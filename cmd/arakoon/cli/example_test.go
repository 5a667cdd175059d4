package cli_test

import (
	"github.com/openvstorage/arakoon-go/cmd/arakoon/cli"
	"github.com/openvstorage/arakoon-go/kvstore/function"
)

// add atomically adds n to the counter stored under the key "sum", and returns the new value.
var add = function.New("add", func(tx function.Tx, n int) (int, error) {
	sum, _, err := function.Get[int](tx, "sum")
	if err != nil {
		return 0, err
	}
	return sum + n, function.Set(tx, "sum", sum+n)
})

// This example is the main function of a custom arakoon binary. The binary has all the usual
// commands, and its nodes can also execute the user function "add":
//
//	./myarakoon server &
//	./myarakoon --user-function add -value 5 -config ~/.local/state/arakoon/arakoon.ini
func ExampleMain() {
	cli.Main(function.All(add))
}
