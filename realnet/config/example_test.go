package config_test

import (
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

// An unknown option produces a warning instead of an error. Load does the same for a file.
func ExampleCheck() {
	const text = `[global]
cluster_id = demo
cluster = n0

[n0]
ip = 127.0.0.1
client_port = 4000
messaging_port = 4010
home = /var/lib/arakoon
log_level = info
admin_prot = 4020
`
	cfg, warnings, err := config.Check(text, "arakoon.ini")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(cfg.ClusterID, cfg.Names())
	fmt.Println(cfg.Node("n0").Address())
	for _, warning := range warnings {
		fmt.Println(warning)
	}
	// Output:
	// demo [n0]
	// 127.0.0.1 client=4000 messaging=4010
	// arakoon.ini:11: admin_prot in [n0] is unknown and has no effect (did you mean admin_port?)
}
