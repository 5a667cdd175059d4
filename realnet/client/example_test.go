package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// This example connects to a cluster and counts its keys.
func Example() {
	address, stop := startNode() // runs a single-node cluster
	defer stop()

	c, err := client.New(client.Config{Endpoints: []string{address}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	// Without a deadline, a call blocks for as long as the cluster has no master.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	count, err := c.KeyCount(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("keys:", count)
	// Output: keys: 0
}

// New validates the configuration without contacting the cluster.
func ExampleNew() {
	_, err := client.New(client.Config{Endpoints: []string{"localhost"}})
	fmt.Println(err)

	c, err := client.New(client.Config{
		Endpoints: []string{"10.0.0.1:4000", "10.0.0.2:4000", "10.0.0.3:4000"},
		Cluster:   "ricky", // optional
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(c.Close())
	// Output:
	// arakoon: endpoint "localhost" is not host:port
	// <nil>
}

func ExampleClient_Set() {
	c, cleanup := newExampleClient()
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	if err := c.Set(ctx, "greeting", []byte("hello")); err != nil {
		log.Fatal(err)
	}
	value, err := c.Get(ctx, "greeting")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", value)

	if _, err := c.Get(ctx, "farewell"); errors.Is(err, client.ErrNotFound) {
		fmt.Println("farewell does not exist")
	}
	// Output:
	// hello
	// farewell does not exist
}

// This example transfers an amount between two accounts, provided that neither balance has changed
// since it was read.
func ExampleSequence() {
	c, cleanup := newExampleClient()
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	if err := c.Set(ctx, "balance/ada", []byte("10")); err != nil {
		log.Fatal(err)
	}

	transfer := client.NewSequence().
		Assert("balance/ada", client.Some([]byte("10"))).
		Assert("balance/bob", client.None).
		Set("balance/ada", []byte("7")).
		Set("balance/bob", []byte("3"))
	if err := c.Apply(ctx, transfer); err != nil {
		log.Fatal(err)
	}

	// The assertions no longer hold, so applying the sequence again changes nothing.
	if err := c.Apply(ctx, transfer); errors.Is(err, client.ErrAssertionFailed) {
		fmt.Println("second transfer rejected")
	}

	balances, err := c.MultiGet(ctx, []string{"balance/ada", "balance/bob"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("ada: %s, bob: %s\n", balances[0], balances[1])
	// Output:
	// second transfer rejected
	// ada: 7, bob: 3
}

// This example assigns a job to the first worker that claims it.
func ExampleClient_CompareAndSwap() {
	c, cleanup := newExampleClient()
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	for _, worker := range []string{"ada", "bob"} {
		// Set the key only if it does not exist yet.
		claimed, err := c.CompareAndSwap(ctx, "job/1/owner", client.None, client.Some([]byte(worker)))
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(worker, "has claimed the job:", claimed)
	}
	// Output:
	// ada has claimed the job: true
	// bob has claimed the job: false
}

// This example logs in on the etcd port, and then uses the client port as that user.
func ExampleLogIn() {
	login, err := client.LogIn(context.Background(), client.LoginConfig{
		User:      "alice",
		Password:  os.Getenv("PASSWORD"),
		Endpoints: []string{"10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer login.Close()

	c, err := client.New(client.Config{Endpoints: []string{"10.0.0.1:4000"}, Login: login})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
}

func ExampleClient_Scan() {
	c, cleanup := newExampleClient()
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	entries := client.NewSequence().
		Set("user/bob", []byte("Berlin")).
		Set("user/ada", []byte("London")).
		Set("version", []byte("1"))
	if err := c.Apply(ctx, entries); err != nil {
		log.Fatal(err)
	}

	for entry, err := range c.Scan(ctx, client.Prefix("user/")) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s: %s\n", entry.Key, entry.Value)
	}
	// Output:
	// user/ada: London
	// user/bob: Berlin
}

// This example reads the current contents of a prefix, and later resumes the watch to receive the
// changes that were made in the meantime.
func ExampleClient_Watch() {
	c, cleanup := newExampleClient()
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// printNext prints the next batch that contains changes and returns its resume token.
	printNext := func(from client.ResumeToken) client.ResumeToken {
		for batch, err := range c.Watch(ctx, "config/", from) {
			if err != nil {
				log.Fatal(err)
			}
			for _, change := range batch.Changes {
				fmt.Printf("%v %s %q\n", change.Kind, change.Key, change.Value)
			}
			if len(batch.Changes) > 0 {
				return batch.ResumeToken
			}
		}
		return from
	}

	if err := c.Set(ctx, "config/mode", []byte("test")); err != nil {
		log.Fatal(err)
	}
	token := printNext(client.ResumeToken{}) // the zero token starts with the current contents

	update := client.NewSequence().Delete("config/mode").Set("config/replicas", []byte("3"))
	if err := c.Apply(ctx, update); err != nil {
		log.Fatal(err)
	}
	printNext(token)
	// Output:
	// set config/mode "test"
	// delete config/mode ""
	// set config/replicas "3"
}

// This example lists the members of a cluster.
func ExampleAdmin() {
	c, cleanup := newExampleClient()
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	membership, err := c.Admin().Members(ctx, "") // the empty node name selects the master
	if err != nil {
		log.Fatal(err)
	}
	for _, member := range membership.Members {
		fmt.Println(member.Name, "is a voter:", member.Voter)
	}
	// Output: arakoon_0 is a voter: true
}

// An update that fails with ErrOutcomeUnknown may or may not have been executed. This example makes
// an update safe to retry by guarding it with a unique key, so that it takes effect at most once.
func Example_unknownOutcome() {
	// Simulate a connection that fails after the update has reached the node.
	c, cleanup := newExampleClient(loseFirstResponse("request/42"))
	defer cleanup()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// Wait until the cluster can commit updates.
	if err := c.Nop(ctx); err != nil {
		log.Fatal(err)
	}

	update := client.NewSequence().
		Assert("request/42", client.None).
		Set("request/42", []byte("done")).
		Set("invoice/7", []byte("paid"))

	err := c.Apply(ctx, update)
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		fmt.Println("outcome unknown, retrying")
		err = c.Apply(ctx, update)
	}
	switch {
	case err == nil:
		fmt.Println("applied")
	case errors.Is(err, client.ErrAssertionFailed):
		fmt.Println("already applied by an earlier attempt")
	default:
		log.Fatal(err)
	}
	// Output:
	// outcome unknown, retrying
	// already applied by an earlier attempt
}
