// Package metrics measures the durations of requests and jobs for the admin port.
//
//	job --> Stopwatch --> Histogram <-- request
//
// Reading order: histogram, stopwatch.
package metrics
