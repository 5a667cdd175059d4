// Command counter is a replicated counter service with an embedded node. Run it three times, with the
// arguments a, b and c, and then send a POST request to http://127.0.0.1:7200/visits.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"github.com/openvstorage/arakoon-go/kvstore/function"
	"github.com/openvstorage/arakoon-go/realnet/node"
)

var add = function.New("add", func(tx function.Tx, key string) (int, error) {
	n, _, err := function.Get[int](tx, key)
	if err != nil {
		return 0, err
	}
	return n + 1, function.Set(tx, key, n+1)
})

func main() {
	cfg := node.Config{Name: os.Args[1], Dir: "data-" + os.Args[1], Functions: function.All(add)}
	for i, name := range []string{"a", "b", "c"} {
		cfg.Members = append(cfg.Members, node.Member{Name: name, ClientPort: 7000 + i, MessagingPort: 7100 + i})
	}
	n, err := node.Open(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /{key}", func(w http.ResponseWriter, r *http.Request) {
		count, err := add.Call(r.Context(), n.Client(), r.PathValue("key"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, count)
	})
	log.Fatal(http.ListenAndServe(fmt.Sprint("127.0.0.1:", n.Member().ClientPort+200), nil))
}
