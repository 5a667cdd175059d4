package outbox

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

func TestOutbox(t *testing.T) {
	simtest.Run(t, simtest.Config{Linearizable: true}, func(t *testing.T, c *simtest.Cluster) {
		var b broker
		go Relay(t.Context(), c.Client(), b.publish)
		shop(t, c, &b, Place)
	})
}

// Publishing only after a successful update is a bug, because an update with an unknown outcome may
// also have been applied.
func TestWrong_PublishesAfterTheUpdate(t *testing.T) {
	report := simtest.Fails(t, simtest.Config{Seeds: 50}, func(t *testing.T, c *simtest.Cluster) {
		var b broker
		shop(t, c, &b, func(ctx context.Context, c *client.Client, id string, order []byte) error {
			if err := c.Set(ctx, Orders+id, order); err != nil {
				return err
			}
			return b.publish(ctx, id, order)
		})
	})
	assert.Contains(t, report, "the broker did not receive")
}

const orders = 20

// shop places orders for customers who wait for at most five seconds and never retry.
func shop(t *testing.T, c *simtest.Cluster, b *broker, place func(context.Context, *client.Client, string, []byte) error) {
	c.Invariant(b.agrees)
	store := c.Client()
	for id := range orders {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		_ = place(ctx, store, fmt.Sprint(id), []byte("a book"))
		cancel()
		time.Sleep(300 * time.Millisecond)
	}
	c.Heal()
	time.Sleep(10 * time.Second)
}

// broker simulates the external system.
type broker struct{ received sync.Map }

func (b *broker) publish(_ context.Context, id string, message []byte) error {
	time.Sleep(10 * time.Millisecond)
	b.received.Store(id, message)
	return nil
}

func (b *broker) agrees(s simtest.State) error {
	for id := range orders {
		_, stored := s.Get(fmt.Sprint(Orders, id))
		switch _, received := b.received.Load(fmt.Sprint(id)); {
		case stored && !received:
			return fmt.Errorf("the broker did not receive order %d", id)
		case received && !stored:
			return fmt.Errorf("the broker received order %d, which is not stored", id)
		}
	}
	return nil
}
