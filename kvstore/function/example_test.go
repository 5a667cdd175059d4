package function_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/function"
	"github.com/openvstorage/arakoon-go/model"
)

// newClient returns a stand-in for a *client.Client, so that the examples run without a cluster.
// It executes the given functions in an in-memory model of the store.
func newClient(functions command.Functions) function.Caller {
	return memoryClient{model.New(functions)}
}

type memoryClient struct{ store *model.Model }

func (c memoryClient) UserFunction(_ context.Context, name string, arg command.Option) (command.Option, error) {
	result := c.store.Apply(command.UserFunction{Name: name, Arg: arg})
	return result.Option, result.Err()
}

// This example defines a function that atomically adds to a counter, and calls it twice.
func Example() {
	add := function.New("add", func(tx function.Tx, n int) (int, error) {
		sum, _, err := function.Get[int](tx, "sum")
		if err != nil {
			return 0, err
		}
		return sum + n, function.Set(tx, "sum", sum+n)
	})

	// In a real program, the server passes function.All(add) to cli.Main, and c is a *client.Client.
	c := newClient(function.All(add))

	for _, n := range []int{5, 3} {
		sum, err := add.Call(context.Background(), c, n)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(sum)
	}
	// Output:
	// 5
	// 8
}

// When a function returns an error, all of its writes are discarded.
func ExampleFunc_Call() {
	deposit := function.New("deposit", func(tx function.Tx, amount int) (int, error) {
		balance, _, err := function.Get[int](tx, "balance")
		if err != nil {
			return 0, err
		}
		balance += amount
		if err := function.Set(tx, "balance", balance); err != nil {
			return 0, err
		}
		if balance < 0 {
			return 0, errors.New("insufficient funds")
		}
		return balance, nil
	})
	c := newClient(function.All(deposit))

	for _, amount := range []int{10, -25, -4} {
		balance, err := deposit.Call(context.Background(), c, amount)
		if err != nil {
			fmt.Println("error:", err)
			continue
		}
		fmt.Println("balance:", balance)
	}
	// Output:
	// balance: 10
	// error: user function failure: insufficient funds
	// balance: 6
}

func ExampleFunc_With() {
	type payment struct {
		To     string
		Amount int
	}
	// A client needs only the function's name and types, not its implementation.
	pay := function.Func[payment, int]{Name: "pay"}

	step := pay.With(payment{To: "alice", Amount: 5})
	fmt.Println(step.Name, string(step.Arg.Bytes))
	// Output: pay {"To":"alice","Amount":5}
}

func ExamplePrefix() {
	// join adds a member and returns the keys of all members.
	join := function.New("join", func(tx function.Tx, name string) ([]string, error) {
		tx.Set("member/"+name, nil)
		var keys []string
		for _, entry := range function.Prefix(tx, "member/", -1) {
			keys = append(keys, entry.Key)
		}
		return keys, nil
	})
	c := newClient(function.All(join))

	for _, name := range []string{"bob", "alice"} {
		keys, err := join.Call(context.Background(), c, name)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(keys)
	}
	// Output:
	// [member/bob]
	// [member/alice member/bob]
}
