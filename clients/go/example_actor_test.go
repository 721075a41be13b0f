package hedgerow_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"hedgerow"
)

// BankAccount is the state of an actor.
type BankAccount struct {
	Balance int `json:"balance"`
}

// Callers need only these declarations.
var BankAccounts = hedgerow.Actor[BankAccount]{Prefix: "accounts/"}

const (
	Deposit hedgerow.Method1[BankAccount, int, int]    = "deposit"
	Pay     hedgerow.Action2[BankAccount, string, int] = "pay"
)

// The service that owns the accounts also needs their code.
var BankAccountHandlers = hedgerow.ActorHandlers[BankAccount]{
	Actor:   BankAccounts,
	Methods: hedgerow.Methods[BankAccount]{Deposit.Handle((*BankAccount).deposit), Pay.Handle((*BankAccount).pay)},
}

func (a *BankAccount) deposit(_ context.Context, _ *hedgerow.Step, amount int) (int, error) {
	a.Balance += amount
	return a.Balance, nil
}

// pay calls another actor of its own kind. The two steps commit apart: the deposit stays if this step fails afterwards.
func (a *BankAccount) pay(ctx context.Context, step *hedgerow.Step, to string, amount int) error {
	if a.Balance -= amount; a.Balance < 0 {
		return hedgerow.Reject("no_funds", "deposit more")
	}
	_, err := Deposit.Call(ctx, BankAccounts.At(step.Node, to), amount)
	return err
}

// A service attaches to its node, and serves its actors.
func ExampleActorHandlers() {
	node, err := hedgerow.Attach(context.Background(), "http://127.0.0.1:9090", hedgerow.AttachConfig{
		Actors: hedgerow.Actors{BankAccountHandlers},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
}

// A caller only connects.
func ExampleActor() {
	ctx := context.Background()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	ann := BankAccounts.At(cluster, "ann")
	if balance, err := Deposit.Call(ctx, ann, 50); err != nil {
		log.Print(err)
	} else {
		fmt.Println(balance) // 50
	}
}

// The loop prints the current balance, and then each new one for a minute.
func ExampleActorHandle_Watch() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	for account, err := range BankAccounts.At(cluster, "ann").Watch(ctx) {
		if err != nil {
			log.Print(err)
			break
		}
		fmt.Println(account.Balance)
	}
}

// Version 2 has renamed the field "revenue".
func ExampleMigrateFunc() {
	type Show struct {
		Takings int `json:"takings"`
	}
	shows := hedgerow.Actor[Show]{
		Prefix:  "shows/",
		Version: 2,
		Migrate: func(show map[string]any, from int) (map[string]any, error) {
			show["takings"] = show["revenue"]
			delete(show, "revenue")
			return show, nil
		},
	}
	fmt.Println(shows.Migrate(map[string]any{"revenue": 500.0}, 1))
	// Output: map[takings:500] <nil>
}
