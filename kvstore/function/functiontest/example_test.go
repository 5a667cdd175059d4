package functiontest_test

import (
	"fmt"
	"testing"

	"github.com/openvstorage/arakoon-go/kvstore/function"
	"github.com/openvstorage/arakoon-go/kvstore/function/functiontest"
)

func ExampleCheck() {
	// In a real test, use the *testing.T that is passed to the test function.
	t := new(testing.T)

	add := function.New("add", func(tx function.Tx, n int) (int, error) {
		sum, _, err := function.Get[int](tx, "sum")
		if err != nil {
			return 0, err
		}
		return sum + n, function.Set(tx, "sum", sum+n)
	})

	// Check fails the test if replaying either call gives a different outcome.
	before := map[string]string{"sum": "10"}
	after := functiontest.Check(t, function.All(add), before, add.With(2), add.With(3))
	fmt.Println(after)
	// Output: map[sum:15]
}
