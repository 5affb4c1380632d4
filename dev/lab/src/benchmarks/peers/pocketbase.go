// PocketBase with a collection of products. Its commits are durable, as those of Stanchion.
package main

import (
	"bufio"
	"encoding/json"
	"log"
	"os"

	"github.com/pocketbase/dbx"
	"github.com/pocketbase/pocketbase"
	"github.com/pocketbase/pocketbase/core"
)

// The default settings of PocketBase, except for synchronous(FULL) instead of synchronous(NORMAL).
const pragmas = "?_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL)&_pragma=journal_size_limit(200000000)" +
	"&_pragma=synchronous(FULL)&_pragma=foreign_keys(ON)&_pragma=temp_store(MEMORY)&_pragma=cache_size(-32000)"

var texts = []string{"sku", "name", "description", "currency", "status"}
var values = []string{"categories", "regular_price", "attributes"}

func main() {
	app := pocketbase.NewWithConfig(pocketbase.Config{
		DBConnect: func(path string) (*dbx.DB, error) { return dbx.Open("sqlite", path+pragmas) },
	})
	app.OnServe().BindFunc(func(event *core.ServeEvent) error {
		event.InstallerFunc = nil
		if err := event.App.RunInTransaction(fill); err != nil {
			return err
		}
		return event.Next()
	})
	if err := app.Start(); err != nil {
		log.Fatal(err)
	}
}

// fill creates the collection with a record for each variant in the file PRODUCTS. Reads and writes need no credentials.
func fill(app core.App) error {
	public := ""
	products := core.NewBaseCollection("products")
	products.ListRule, products.ViewRule, products.CreateRule = &public, &public, &public
	for _, name := range texts {
		products.Fields.Add(&core.TextField{Name: name})
	}
	for _, name := range values {
		products.Fields.Add(&core.JSONField{Name: name})
	}
	products.AddIndex("products_sku", true, "sku", "")
	if err := app.Save(products); err != nil {
		return err
	}
	file, err := os.Open(os.Getenv("PRODUCTS"))
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var product map[string]any
		if err := json.Unmarshal(lines.Bytes(), &product); err != nil {
			return err
		}
		for _, variant := range product["variants"].([]any) {
			record := core.NewRecord(products)
			for _, name := range append(texts, values...) {
				value, ok := variant.(map[string]any)[name]
				if !ok {
					value = product[name]
				}
				record.Set(name, value)
			}
			if err := app.SaveNoValidate(record); err != nil {
				return err
			}
		}
	}
	return lines.Err()
}
