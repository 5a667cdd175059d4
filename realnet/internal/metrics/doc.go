// Package metrics records the durations of requests and jobs, which the admin port exports.
//
//	job --> Stopwatch --> Histogram <-- request
//
// Read histogram.go first, then stopwatch.go.
package metrics
