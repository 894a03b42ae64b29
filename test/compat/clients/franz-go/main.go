// Checks of franz-go.
package main

import "os"

func main() {
	if len(os.Args) > 1 && os.Args[1] == "round-trip" {
		runRoundTrips()
		return
	}
	if len(os.Args) > 1 && os.Args[1] == "print-records" {
		printRecords(os.Args[2], os.Args[3], os.Args[4], os.Args[5])
		return
	}
	checkAdministration()
	checkRecords()
	checkGroups()
	checkTransactions()
	write(map[string]any{"done": true})
}
