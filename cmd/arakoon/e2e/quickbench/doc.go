// Package quickbench measures three real arakoon processes on loopback beside an
// echo of the same frames, in one run.
//
//	arakoon-lab quickbench --duration 5s --clients 1,64,256
//
// A client is a goroutine with a connection of its own that sends a request and
// waits for the answer, over and over. The echo is a process that takes as many
// bytes as a request has and answers as many as an answer has, with a goroutine
// per connection: what the network and the scheduler of this machine allow when
// nothing is stored and nothing agreed upon. The ratio between the two says more
// than either number. Values have 100 bytes.
//
// Columns: requests per second, beside the echo's; the ratio; latencies; processor
// time of all three nodes per request, beside the echo's; updates per instance;
// and instances in flight, sampled.
//
// With --against BINARY a second cluster runs that one, and both are measured in
// turn, --rounds times each; the table has the medians, also of the ratios within the rounds.
//
// With --tls the same is done with a cluster that speaks mutual TLS and one in clear text. "in TLS" is the
// share of the three nodes' CPU profile, from one more run, that lies in crypto/tls without the socket
// below it; "more cpu" is the share of the time per request that clear text doesn't need. The clients
// encrypt on the same machine, which the ratio includes. The last line has ratio and share for each row:
//
//	quickbench tls=mutual updates_1=0.90 tls_share=0.03 ...
//
// With --profile DIR the processes' CPU profiles of the largest updates and reads
// runs are written there, and the top of the master's is printed.
package quickbench
