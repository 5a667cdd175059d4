package pictures

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// clients is how many goroutines write, and how many read. Each sends at most 200 requests a second.
const clients = 4

// startLoad stores keys that are hard to show, and then writes and reads until stop is called.
func startLoad(ctx context.Context, cfg client.Config) (stop func(), err error) {
	c, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	if err := storeAwkwardKeys(ctx, c); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for range clients { // errors belong to the scenes
		wg.Go(func() {
			inWaves(ctx, 47*time.Second, 15*time.Millisecond, func(key string) { _ = c.Set(ctx, key, []byte(`{"state": "open"}`)) })
		})
		wg.Go(func() { inWaves(ctx, 29*time.Second, 5*time.Millisecond, func(key string) { _, _ = c.Get(ctx, key) }) })
	}
	return func() {
		cancel()
		wg.Wait()
		_ = c.Close() // it never fails
	}, nil
}

func storeAwkwardKeys(ctx context.Context, c *client.Client) error {
	return errors.Join(
		c.Set(ctx, "binary/\x00\xff", []byte{0, 1, 2, 0xfe, '\n'}),
		c.Set(ctx, "html/<script>alert(1)</script>", []byte(`<img src="/nowhere">`)),
		c.Set(ctx, "large", make([]byte, 1<<20)),
		c.Set(ctx, "long/"+strings.Repeat("k", 300), bytes.Repeat([]byte("v"), 3000)))
}

// inWaves sends requests with pauses that swing between shortest and its double, once in each period.
func inWaves(ctx context.Context, period, shortest time.Duration, request func(key string)) {
	for began := time.Now(); ctx.Err() == nil; {
		request(fmt.Sprintf("orders/%04d", rand.IntN(200)))
		wave := math.Sin(2 * math.Pi * time.Since(began).Seconds() / period.Seconds())
		pause(ctx, time.Duration(float64(shortest)*(1.5+wave/2)))
	}
}
