//go:build e2e

// Package compat replays traffic that was recorded from the original Arakoon (1.9.25, as of May
// 2019) against a one-node cluster. It compares each response byte for byte, and checks whether
// the server then closes the connection. The server runs in the test process, because the
// recording calls user functions. The suite needs neither root nor any tool, and -short does not
// change it.
//
// The file testdata/rows.json has one row per request, in three sections that each start with an
// empty server:
//
//   - data operations and framing (rows 1 to 121 and 158 to 165)
//   - user functions (rows 166 to 176, without the hook in row 174)
//   - corner cases of sequences (rows 265 to 286 and 293 to 298)
//
// The expected response to a row comes from one of these sources:
//
//   - The recording. A few responses depend on the build or the time, so only their structure is
//     compared.
//   - Package model, if the row is an update or a query without a recorded response. The model
//     executes all such rows and must agree with every recorded response, which validates it.
//   - The protocol reference, for the remaining rows (see specified).
//   - An override, where the original's behaviour is unsafe (see overrides).
//
// Each section is also replayed with all keys and values changed, and checked against the model.
// This detects a server that only handles the recorded bytes.
//
// Subtests are named VARIANT/KEYS/SECTION/ROW. A row depends on the data and the connections that
// earlier rows leave behind, so a selected section always sends all of its rows, and -run only
// selects the rows that are reported. This command checks row 17:
//
//	make e2e SUITE=compat RUN=TestRecordedTraffic/plaintext/original/one_node/017
package compat

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
