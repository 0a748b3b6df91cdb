//! Connects to Muster, and passes a command to the module that runs it.

use super::{
    ClientCommand, accesses, ask, branch, change, forget, import, link, log, look, offboard, operate, proposals, review, status, trial,
    watch, whoami, why, withdraw,
};
use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::screen::Screen;

/// Runs a command that calls Muster.
pub async fn call(connection: &Connection, command: ClientCommand, screen: &Screen) -> Result<(), Failure> {
    let client = Client::connect(connection).await?;
    match command {
        ClientCommand::Grant(grant) => ask::grant(&client, grant, screen).await,
        ClientCommand::Revoke(revoke) => ask::revoke(&client, revoke, screen).await,
        ClientCommand::Import(import) => import::import(&client, import, screen).await,
        ClientCommand::Accesses(accesses) => accesses::accesses(&client, accesses, screen).await,
        ClientCommand::List(list) => look::list(&client, list, screen).await,
        ClientCommand::Show(show) => look::show(&client, &show, screen).await,
        ClientCommand::Watch(watch) => watch::watch(&client, &watch, screen).await,
        ClientCommand::Withdraw(withdraw) => withdraw::withdraw(&client, &withdraw, screen).await,
        ClientCommand::History(history) => change::history(&client, history, screen).await,
        ClientCommand::Rollback(rollback) => change::rollback(&client, rollback, screen).await,
        ClientCommand::Holds => change::holds(&client, screen).await,
        ClientCommand::Release(release) => change::release(&client, release, screen).await,
        ClientCommand::Inbox(inbox) => proposals::inbox(&client, &inbox, screen).await,
        ClientCommand::Approve(decide) => proposals::approve(&client, decide, screen).await,
        ClientCommand::Deny(decide) => proposals::deny(&client, decide, screen).await,
        ClientCommand::Review(review) => review::review(&client, &review, screen).await,
        ClientCommand::Status => status::status(&client, screen).await,
        ClientCommand::Batches(batches) => look::batches(&client, batches, screen).await,
        ClientCommand::Whoami => whoami::whoami(&client, screen).await,
        ClientCommand::Page(options) => crate::page::serve(connection, client, &options).await,
        ClientCommand::Round(round) => operate::round(&client, round, screen).await,
        ClientCommand::Plan(plan) => operate::plan(&client, plan, screen).await,
        ClientCommand::Why(why) => why::why(&client, why, screen).await,
        ClientCommand::Pause(pause) => operate::pause(&client, pause, screen).await,
        ClientCommand::Resume(resume) => operate::resume(&client, resume, screen).await,
        ClientCommand::Unblock(on) => operate::unblock(&client, on, screen).await,
        ClientCommand::Accept(accept) => operate::accept(&client, accept, screen).await,
        ClientCommand::Abort(ending) => operate::end(&client, "abort", ending, screen).await,
        ClientCommand::Requeue(ending) => operate::end(&client, "requeue", ending, screen).await,
        ClientCommand::Reopen(on) => operate::reopen(&client, on, screen).await,
        ClientCommand::Recover(recover) => operate::recover(&client, recover, screen).await,
        ClientCommand::Adopt(adopt) => branch::adopt(&client, adopt, screen).await,
        ClientCommand::Drift(which) => branch::drift(&client, which, screen).await,
        ClientCommand::Offboard(offboard) => offboard::offboard(&client, offboard, screen).await,
        ClientCommand::Unlock(unlock) => operate::unlock(&client, unlock, screen).await,
        ClientCommand::Bind(bind) => operate::bind(&client, bind, screen).await,
        ClientCommand::Link(names) => link::link(&client, names, screen).await,
        ClientCommand::Unlink(name) => link::unlink(&client, name, screen).await,
        ClientCommand::Forget(forget) => forget::forget(&client, forget, screen).await,
        ClientCommand::Doctor(options) => trial::doctor(&client, options, screen).await,
        ClientCommand::Audit(audit) => operate::audit(&client, audit, screen).await,
        ClientCommand::Log(wanted) => log::log(&client, wanted, screen).await,
        ClientCommand::Partition(partition) => operate::partition(&client, partition, screen).await,
        ClientCommand::Target(target) => operate::target(&client, target, screen).await,
    }
}
