package command

// SpanOf returns the keys that an Update or a Query names, for logs and reports. The result has the form of an
// mvcc.Span: end is empty for a single key, and "\x00" for a range without an upper bound. It does not distinguish
// inclusive from exclusive bounds. For a list of keys or of steps, it describes only the last one, because a sequence
// begins with its assertions. Both results are empty if the request names no key.
func SpanOf(request any) (key, end string) {
	if r, named := request.(interface{ span() (key, end string) }); named {
		return r.span()
	}
	return "", ""
}

func (r Set) span() (key, end string)             { return r.Key, "" }
func (r Delete) span() (key, end string)          { return r.Key, "" }
func (r Confirm) span() (key, end string)         { return r.Key, "" }
func (r TestAndSet) span() (key, end string)      { return r.Key, "" }
func (r Replace) span() (key, end string)         { return r.Key, "" }
func (r Assert) span() (key, end string)          { return r.Key, "" }
func (r AssertExists) span() (key, end string)    { return r.Key, "" }
func (r Get) span() (key, end string)             { return r.Key, "" }
func (r Exists) span() (key, end string)          { return r.Key, "" }
func (r UserFunction) span() (key, end string)    { return r.Name, "" }
func (r MultiGet) span() (key, end string)        { return lastOf(r.Keys), "" }
func (r MultiGetOption) span() (key, end string)  { return lastOf(r.Keys), "" }
func (r Sequence) span() (key, end string)        { return SpanOf(lastOf(r.Updates)) }
func (r DeletePrefix) span() (key, end string)    { return spanBetween(PrefixBounds(r.Prefix)) }
func (r AssertRange) span() (key, end string)     { return spanBetween(PrefixBounds(r.Prefix)) }
func (r PrefixKeys) span() (key, end string)      { return spanBetween(PrefixBounds(r.Prefix)) }
func (r Range) span() (key, end string)           { return spanBetween(r.First, r.Last) }
func (r RangeEntries) span() (key, end string)    { return spanBetween(r.First, r.Last) }
func (r RevRangeEntries) span() (key, end string) { return spanBetween(r.Low, r.High) }

func spanBetween(first, last Bound) (key, end string) { return first.Key, max(last.Key, "\x00") }

// lastOf returns the last element of list, or the zero value if list is empty.
func lastOf[T any](list []T) (last T) {
	if len(list) > 0 {
		last = list[len(list)-1]
	}
	return last
}
