package wire_test

import (
	"bufio"
	"bytes"
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This example follows an update from the client to the server, and its result back to the client.
func Example() {
	// The client encodes a command.
	update := command.DeletePrefix{Prefix: "tmp/"}
	stream := wire.AppendUpdate(nil, update)
	fmt.Printf("command:  % x\n", stream)

	// The server finds the end of the command, decodes it, and encodes the result of executing it.
	var scanner wire.Scanner
	size, err := scanner.Scan(stream) // size would be 0 if the command were incomplete
	if err != nil {
		log.Fatal(err)
	}
	request, err := wire.DecodeRequest(stream[:size])
	if err != nil {
		log.Fatal(err)
	}
	response := wire.AppendResult(nil, request.Op, command.Result{Count: 3})
	fmt.Printf("response: % x\n", response)

	// A response has no opcode, so the client must remember which command it sent.
	reply, err := wire.ReadReply(bufio.NewReader(bytes.NewReader(response)), wire.UpdateOp(update))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("deleted keys:", reply.Count)
	// Output:
	// command:  27 00 ff b1 04 00 00 00 74 6d 70 2f
	// response: 00 00 00 00 03 00 00 00
	// deleted keys: 3
}
