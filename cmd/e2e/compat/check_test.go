//go:build e2e

package compat

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// checker sends rows to a server and to the model, and checks the server's responses.
type checker struct {
	replayer *replayer
	model    *model.Model
}

func newChecker(t *testing.T, s *testServer) *checker {
	return &checker{replayer: newReplayer(t, s), model: model.New(functions())}
}

// check sends one row, and returns an error if the response is not the expected one.
func (c *checker) check(r row) error {
	want, err := c.expect(r)
	if err != nil {
		return err
	}
	if _, overridden := overrides[r.N]; r.Varies && !overridden {
		return c.checkVarying(r)
	}
	got, err := c.replayer.exchange(r, len(want.data))
	switch {
	case err != nil:
		return err
	case got.data != want.data:
		return fmt.Errorf("wrong response: got %v, want %v", got, want)
	case got.closed != want.closed:
		return fmt.Errorf("connection closed: got %t, want %t", got.closed, want.closed)
	}
	return nil
}

// expect applies a row to the model and returns the expected response.
func (c *checker) expect(r row) (response, error) {
	var predicted response
	request := decodeRequest(r.request)
	if request != nil {
		predicted = c.predict(request)
	}
	recorded := response{data: string(r.response), closed: r.Closed}
	override, isOverridden := overrides[r.N]
	reference, isSpecified := specified[r.N]
	switch {
	case isOverridden && override.want != nil:
		return *override.want, nil
	case isOverridden:
		return predicted, nil
	case r.Varies:
		return recorded, nil
	case r.Response != nil && request != nil && predicted != recorded:
		return response{}, fmt.Errorf("the model predicts %v, but the recording has %v", predicted, recorded)
	case r.Response != nil:
		return recorded, nil
	case request != nil:
		return predicted, nil
	case isSpecified:
		return reference, nil
	default:
		return response{}, errors.New("the row has no expected response")
	}
}

// decodeRequest returns nil unless b is exactly one well-formed update or query.
func decodeRequest(b []byte) *wire.Request {
	var s wire.Scanner
	n, err := s.Scan(b)
	if err != nil || n != len(b) {
		return nil
	}
	r, err := wire.DecodeRequest(b)
	if err != nil || r.Update == nil && r.Query == nil {
		return nil
	}
	return &r
}

// futureIndex separates the two stamps in the recording's AtLeast reads, 1 and 1,000,000. The
// model has no stamps, so the checker assumes that the node has reached only the first.
const futureIndex = 1000

// predict executes a request in the model and returns the model's response.
func (c *checker) predict(r *wire.Request) response {
	if r.Update != nil {
		result := c.apply(r.Update)
		return response{data: string(wire.AppendResult(nil, r.Op, result)), closed: result.Code.Closes()}
	}
	result := command.Refused(command.CodeInconsistentRead, wire.MsgNotFresh)
	if r.Consistency.Strictness != wire.AtLeast || r.Consistency.LogIndex < futureIndex {
		result = c.model.Query(r.Query)
	}
	return response{data: string(wire.AppendQueryResult(nil, r.Op, result)), closed: result.Code.Closes()}
}

func (c *checker) apply(u command.Update) command.Result {
	var refused *command.Error
	if errors.As(functions().Check(u), &refused) || errors.As(command.DefaultLimits().Check(u), &refused) {
		return command.Failed(refused.Code, refused.Message)
	}
	return c.model.Apply(u)
}

// checkVarying sends a row whose response depends on the build or the time, and compares the
// structure of the response with the recording.
func (c *checker) checkVarying(r row) error {
	resp, err := c.replayer.exchange(r, anySize)
	if err != nil {
		return err
	}
	if resp.closed {
		return errors.New("the server closed the connection")
	}
	got := []byte(resp.data)
	switch r.Command {
	case "WHO_MASTER": // This varied in the recording because a client had injected another name.
		if !bytes.Equal(got, r.response) {
			return fmt.Errorf("the master is not the node itself: %q", got)
		}
	case "GET_TXID": // The response is a result code, the tag AtLeast, and a stamp that is not zero.
		if len(got) != 13 || !bytes.Equal(got[:5], r.response[:5]) || bytes.Equal(got[5:], make([]byte, 8)) {
			return fmt.Errorf("the response is not a stamp: %x", got)
		}
	case "VERSION": // The response is a result code, three numbers, and three lines of text.
		newline := []byte{'\n'}
		if len(got) < 20 || !bytes.Equal(got[:16], r.response[:16]) || bytes.Count(got, newline) != bytes.Count(r.response, newline) {
			return fmt.Errorf("the version does not have the recorded form: %q", got)
		}
	case "STATISTICS":
		return compareStatistics(got, r.response)
	default:
		return fmt.Errorf("no structure is defined for the response to %s", r.Command)
	}
	return nil
}

// compareStatistics compares the names, types and order of all fields.
func compareStatistics(got, recorded []byte) error {
	const header = 8 // the result code and the length
	wantFields, err := wire.DecodeFields(recorded[header:])
	if err != nil {
		return fmt.Errorf("decoding the recorded statistics: %w", err)
	}
	if len(got) < header {
		return fmt.Errorf("the response has only %d bytes", len(got))
	}
	gotFields, err := wire.DecodeFields(got[header:])
	if err != nil {
		return err
	}
	return compareFields(gotFields, wantFields)
}

func compareFields(got, want wire.Field) error {
	if got.Name != want.Name || got.Type != want.Type || len(got.List) != len(want.List) {
		return fmt.Errorf("got field %q of type %d with %d children, want %q of type %d with %d",
			got.Name, got.Type, len(got.List), want.Name, want.Type, len(want.List))
	}
	for i := range want.List {
		if err := compareFields(got.List[i], want.List[i]); err != nil {
			return err
		}
	}
	return nil
}
