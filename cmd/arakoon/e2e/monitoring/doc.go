// Package monitoring makes each rule of docs/deploy/alerts.yml fire in a real Prometheus, which
// scrapes clusters of real processes under TLS as docs/deploy/prometheus.yml says.
//
//	make alerts                                  # as root, with prometheus and promtool
//	make alerts ALERTS="--only ArakoonDiskFull"
//
// A rule must be silent, fire when its fault is provoked from outside, and be silent again after
// the repair. Only durations are changed in the files. Several clusters are tried at the same
// time; beside them an idle node, and a cluster under load that is restarted node by node, must
// raise no alert. Each query of docs/deploy/dashboard.json must return data for that cluster.
//
// The last line counts the rules of the file, the provocations that went as they should, alerts
// of the healthy clusters, the dashboard's queries, and those without data:
//
//	alerts rules=14 provoked=17 red=0 false_alerts=0 queries=30 empty=0 seconds=92
//
// The files, in reading order:
//
//	main.go                       the verb
//	provocations.go               the table of faults
//	nodes.go, disk.go, damage.go  each fault and its repair
//	trial.go                      silent, firing, silent again
//	healthy.go                    what must raise no alert, and the dashboard
//	target.go                     a cluster that is scraped
//	shipped.go, prometheus.go     the files of docs/deploy, and the server that reads them
//	wait.go                       running commands, and waiting
package monitoring
