//go:build e2e

package compat

const (
	resultOK       = "\x00\x00\x00\x00"
	unknownFailure = "\xff\x00\x00\x00\x0f\x00\x00\x00unknown failure"
)

// specified holds the responses that the protocol reference prescribes, by row number. These rows
// have no recorded response, and the model cannot predict one.
var specified = map[int]response{
	2:   {data: resultOK + "\x0e\x00\x00\x00Arakoon 1.9.25"}, // PING
	3:   {data: unknownFailure, closed: true},                // PING with a wrong cluster ID
	7:   {data: resultOK + "\x01"},                           // EXPECT_PROGRESS_POSSIBLE
	114: {data: resultOK},                                    // FLUSH_STORE
	160: {data: "\x01\x00\x00\x00", closed: true},            // command without the magic number
	161: {closed: true},                                      // invalid consistency byte
	163: {closed: true},                                      // prologue with a wrong magic number
}

// override replaces a recorded response that is the result of unsafe behaviour.
type override struct {
	reason string
	want   *response // nil means the response that the model predicts
}

// overrides holds the deliberate differences from the original, by row number.
var overrides = map[int]override{
	176: {reason: "a user function that fails inside a sequence crashes every node of the original; " +
		"this server fails the sequence with the function's message and changes nothing"},
	275: {reason: lostKey},
	286: {reason: lostKey},
	293: {
		reason: "the original lets a client set the master's name with an internal update; this server refuses it",
		want:   &response{data: unknownFailure, closed: true},
	},
}

const lostKey = "the original lost key a, which it acknowledged in row 265, when the unknown user function " +
	"in row 266 crashed it; this server rejects row 266 and keeps the key"
