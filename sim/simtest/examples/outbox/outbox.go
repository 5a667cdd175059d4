// Package outbox is a recipe: another system hears of every order that is stored, and of no other.
//
// No update reaches into two systems. So the message about an order is stored with it, in one sequence. A relay
// publishes the messages, and deletes each after that. One may be published twice: its receiver goes by the id.
package outbox

import (
	"context"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The keys of an order are these prefixes and its id.
const (
	Orders = "orders/"
	outbox = "outbox/"
)

// Publish hands a message to the other system.
type Publish func(ctx context.Context, id string, message []byte) error

// Place stores an order, and the message about it. Whatever it returns, both are stored or neither is.
func Place(ctx context.Context, c *client.Client, id string, order []byte) error {
	return c.Apply(ctx, client.NewSequence().Set(Orders+id, order).Set(outbox+id, order))
}

// Relay publishes the stored messages until ctx ends.
func Relay(ctx context.Context, c *client.Client, publish Publish) {
	for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
		for message, err := range c.Scan(ctx, client.Prefix(outbox)) {
			if err != nil || publish(ctx, strings.TrimPrefix(message.Key, outbox), message.Value) != nil {
				break
			}
			_ = c.Delete(ctx, message.Key) // if it hasn't happened, the message is published again
		}
	}
}
