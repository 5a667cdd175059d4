package admin

import (
	"net/http"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// IncidentPage describes an incident that no operator has acknowledged yet.
type IncidentPage struct {
	Kind string `json:"kind"` // a replica.IncidentKind, such as "archive_ahead"
	Text string `json:"text"`
}

func incidentPages(st *replica.Status) []IncidentPage {
	pages := []IncidentPage{}
	for _, incident := range st.Incidents {
		pages = append(pages, IncidentPage{Kind: string(incident.Kind), Text: incident.Text})
	}
	return pages
}

// incidentKinds returns the distinct kinds of the node's incidents, sorted.
func incidentKinds(st *replica.Status) (kinds []string) {
	for _, incident := range st.Incidents {
		kinds = append(kinds, string(incident.Kind))
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// acknowledge handles POST /acknowledge, which clears this node's incidents.
func (s *Server) acknowledge(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
	st := s.backend.Status()
	o.Object = strings.Join(append([]string{"incidents of " + st.Name}, incidentKinds(&st)...), " ")
	s.execute(w, r, o, s.backend.Acknowledge)
}

// incidents emits the number of incidents of each kind. The kind writes_lost is always present, as in
// release 0.3.0, so that a dashboard can distinguish a healthy node from a missing metric.
func (c scrape) incidents(st *replica.Status) {
	counts := map[replica.IncidentKind]int{replica.IncidentWritesLost: 0}
	for _, incident := range st.Incidents {
		counts[incident.Kind]++
	}
	for kind, count := range counts {
		c.value(mIncidents, float64(count), string(kind))
	}
	c.flag(mAlarm, len(st.Incidents) > 0, "incident")
}
