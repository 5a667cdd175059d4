//go:build e2e

package compat

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// nodeName is the name of the node in the recording.
const nodeName = "n0"

// section is a part of the recording that started with an empty server.
type section struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	Rows    []row  `json:"rows"`
}

// row is one request of the recording.
type row struct {
	N        int     `json:"n"`
	Conn     int     `json:"conn"` // rows with the same number share a connection
	Command  string  `json:"command"`
	Args     string  `json:"args"`
	Request  *string `json:"request"`        // hexadecimal, or nil if largeRequest builds it
	SHA256   string  `json:"request_sha256"` // set if Request is nil
	Response *string `json:"response"`       // hexadecimal, or nil if it was not recorded
	Closed   bool    `json:"closed"`         // the server closed the connection afterwards
	Varies   bool    `json:"varies"`         // the response depends on the build or the time

	// These hold Request and Response as bytes.
	request  []byte
	response []byte
}

func loadSections(t *testing.T) []section {
	text, err := os.ReadFile("testdata/rows.json")
	require.NoError(t, err)
	var sections []section
	require.NoError(t, json.Unmarshal(text, &sections))
	for _, s := range sections {
		for i := range s.Rows {
			s.Rows[i].decode(t)
		}
	}
	return sections
}

func (r *row) decode(t *testing.T) {
	var err error
	if r.Request != nil {
		r.request, err = hex.DecodeString(*r.Request)
		require.NoError(t, err, "request of row %d", r.N)
	} else {
		r.request = largeRequest(t, r.N)
		require.Equal(t, r.SHA256, fmt.Sprintf("%x", sha256.Sum256(r.request)), "checksum of the request built for row %d", r.N)
	}
	if r.Response != nil {
		r.response, err = hex.DecodeString(*r.Response)
		require.NoError(t, err, "response of row %d", r.N)
	}
}

// largeRequest builds the request of a row for which the recording has only a checksum.
func largeRequest(t *testing.T, n int) []byte {
	const valueLimit = 8 << 20 // the smallest size of a value that is refused
	var update command.Update
	switch n {
	case 118:
		update = command.Set{Key: "big", Value: bytes.Repeat([]byte("x"), valueLimit)}
	case 119:
		update = command.Set{Key: "big", Value: bytes.Repeat([]byte("x"), valueLimit-1)}
	case 120:
		var s command.Sequence
		for i := range 5 {
			s.Updates = append(s.Updates, command.Set{Key: fmt.Sprint("b", i), Value: bytes.Repeat([]byte("y"), 8_000_000)})
		}
		update = s
	default:
		t.Fatalf("row %d has no request", n)
	}
	return wire.AppendUpdate(nil, update)
}
