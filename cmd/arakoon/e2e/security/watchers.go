package security

import (
	"context"
	"sync"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// deafWatchers follow all keys, the large one and those of the bystanders, and read nothing.
func deafWatchers(ctx context.Context, s *stage) error {
	var wg sync.WaitGroup
	for _, name := range s.c.Names() {
		wg.Go(func() { s.pipeline(ctx, name, 500, wire.AppendWatch(nil, "", "")) })
	}
	wg.Wait()
	return nil
}
