// Runs jobs without work on River, and prints the number of jobs per second.
//
// Arguments: URL of the database, seconds, number of waiting jobs, number of jobs in an insert.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

var completed atomic.Int64

type nothing struct {
	N int64 `json:"n"`
}

func (nothing) Kind() string { return "nothing" }

type worker struct{ river.WorkerDefaults[nothing] }

func (*worker) Work(context.Context, *river.Job[nothing]) error {
	completed.Add(1)
	return nil
}

func main() {
	ctx := context.Background()
	seconds, waiting, bulk := number(2), number(3), number(4)
	driver := riverpgxv5.New(must(pgxpool.New(ctx, os.Args[1])))
	must(must(rivermigrate.New(driver, nil)).Migrate(ctx, rivermigrate.DirectionUp, nil))
	workers := river.NewWorkers()
	river.AddWorker(workers, &worker{})
	// The settings of `river bench`.
	client := must(river.NewClient(driver, &river.Config{
		FetchCooldown:     2 * time.Millisecond,
		FetchPollInterval: 20 * time.Millisecond,
		Logger:            slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
		Queues:            map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 2000}},
		Workers:           workers,
	}))
	inserted := int64(0)
	insert := func() {
		jobs := make([]river.InsertManyParams, bulk)
		for at := range jobs {
			jobs[at].Args = nothing{inserted + int64(at)}
		}
		must(client.InsertManyFast(ctx, jobs))
		inserted += bulk
	}
	for inserted < waiting {
		insert()
	}
	if err := client.Start(ctx); err != nil {
		log.Fatal(err)
	}
	go func() {
		for {
			if inserted-waiting+bulk <= completed.Load() {
				insert()
			} else {
				time.Sleep(time.Millisecond)
			}
		}
	}()
	time.Sleep(time.Second)
	before, began := completed.Load(), time.Now()
	time.Sleep(time.Duration(seconds) * time.Second)
	fmt.Println(float64(completed.Load()-before) / time.Since(began).Seconds())
}

func number(at int) int64 {
	return must(strconv.ParseInt(os.Args[at], 10, 64))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
