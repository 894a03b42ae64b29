// Checks of franz-go.
package main

import "os"

func main() {
	if len(os.Args) > 1 && os.Args[1] == "round-trip" {
		runRoundTrips()
		return
	}
	checkAdministration()
	checkRecords()
	checkGroups()
	checkTransactions()
	write(map[string]any{"done": true})
}
