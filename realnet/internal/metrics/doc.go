// Package metrics records the durations of requests and jobs, which the admin port exports.
//
//	job --> Stopwatch --> Histogram <-- request
//
// # Reading order
//
//	histogram.go  counting durations in buckets
//	stopwatch.go  measuring jobs that run one at a time
package metrics
