// Package nettest has what the tests of realnet and its ports share: waiting, listeners and logs
// (nettest.go), and a client without retries (client.go).
package nettest
