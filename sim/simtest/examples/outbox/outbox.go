// Package outbox is an example of the transactional outbox pattern. An external system is notified
// of a customer order if and only if the order has been stored.
//
// A transaction cannot span two systems, so the notification is stored atomically with the order. A
// relay publishes each stored message and then deletes it. A message may be published more than
// once, so the receiver must deduplicate messages by ID.
package outbox

import (
	"context"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The keys of a customer order consist of one of these prefixes followed by the order's ID.
const (
	Orders = "orders/"
	outbox = "outbox/"
)

// Publish is a function that delivers a message to the external system.
type Publish func(ctx context.Context, id string, message []byte) error

// Place atomically stores a customer order and the message that announces it. Even if Place returns
// an error, either both are stored or neither is.
func Place(ctx context.Context, c *client.Client, id string, order []byte) error {
	return c.Apply(ctx, client.NewSequence().Set(Orders+id, order).Set(outbox+id, order))
}

// Relay publishes and deletes the stored messages until ctx is done.
func Relay(ctx context.Context, c *client.Client, publish Publish) {
	for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
		for message, err := range c.Scan(ctx, client.Prefix(outbox)) {
			if err != nil || publish(ctx, strings.TrimPrefix(message.Key, outbox), message.Value) != nil {
				break
			}
			_ = c.Delete(ctx, message.Key) // if this fails, the message is published again later
		}
	}
}
