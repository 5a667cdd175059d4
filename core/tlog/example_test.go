package tlog_test

import (
	"fmt"
	"log"
	"math/rand/v2"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// An appended entry survives a power loss only after a SyncJob has written it.
func Example() {
	d := simdisk.NewMem(0)
	random := rand.NewChaCha8([32]byte{}) // a real node uses crypto/rand
	options := tlog.Options{Dir: "log", ClusterID: "demo", Node: "n0", Rand: func(b []byte) { _, _ = random.Read(b) }}
	l, _, err := tlog.Open(d, options)
	if err != nil {
		log.Fatal(err)
	}
	ballot := core.Ballot{Round: 1, Member: 1}
	accept := func(i core.Instance, update string, pos core.Position) {
		value := core.EncodeBatch([][]byte{[]byte(update)})
		record := core.Record{Kind: core.RecordAccepted, Instance: i, Ballot: ballot, Bytes: value}
		l.Append([]core.Record{record}, core.HardState{Promised: ballot}, pos)
	}

	accept(1, "synced", 1)
	job := l.NextSync()
	job.Run() // performs the I/O, and may run on another goroutine
	durable, err := l.FinishSync(job)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("durable through position", durable)

	accept(2, "not synced", 2)
	d.PowerLoss(simdisk.LoseAll)

	l, opened, err := tlog.Open(d, options)
	if err != nil {
		log.Fatal(err)
	}
	defer l.Close()
	for _, entry := range opened.Restored.Entries {
		updates, err := entry.Value.Updates()
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("recovered instance %d: %q\n", entry.Instance, updates)
	}
	// Output:
	// durable through position 1
	// recovered instance 1: ["synced"]
}
