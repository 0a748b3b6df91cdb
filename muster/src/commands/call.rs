//! Connects to Muster, and passes a command to the module that runs it.

use super::{ClientCommand, access, deploy, follow, operate, start};
use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::screen::Screen;

/// Runs a command that calls Muster.
pub async fn call(connection: &Connection, command: ClientCommand, screen: &Screen) -> Result<(), Failure> {
    let client = Client::connect(connection).await?;
    match command {
        ClientCommand::Grant(grant) => access::grant::grant(&client, grant, screen).await,
        ClientCommand::Revoke(revoke) => access::revoke::revoke(&client, revoke, screen).await,
        ClientCommand::Import(import) => access::import::import(&client, import, screen).await,
        ClientCommand::Accesses(accesses) => access::accesses::accesses(&client, accesses, screen).await,
        ClientCommand::List(list) => follow::list::list(&client, list, screen).await,
        ClientCommand::Show(show) => follow::show::show(&client, &show, screen).await,
        ClientCommand::Watch(watch) => follow::watch::watch(&client, &watch, screen).await,
        ClientCommand::Withdraw(withdraw) => follow::withdraw::withdraw(&client, &withdraw, screen).await,
        ClientCommand::Deploys(deploys) => deploy::deploys::deploys(&client, &deploys, screen).await,
        ClientCommand::Promote(promote) => deploy::promote::promote(&client, promote, screen).await,
        ClientCommand::History(history) => deploy::history::history(&client, history, screen).await,
        ClientCommand::Rollback(rollback) => deploy::rollback::rollback(&client, rollback, screen).await,
        ClientCommand::Holds => deploy::holds::holds(&client, screen).await,
        ClientCommand::Release(release) => deploy::release::release(&client, release, screen).await,
        ClientCommand::Inbox(inbox) => access::inbox::inbox(&client, &inbox, screen).await,
        ClientCommand::Approve(decide) => access::approve::approve(&client, decide, screen).await,
        ClientCommand::Deny(decide) => access::deny::deny(&client, decide, screen).await,
        ClientCommand::Review(review) => access::review::review(&client, &review, screen).await,
        ClientCommand::Status => follow::status::status(&client, screen).await,
        ClientCommand::Batches(batches) => follow::batches::batches(&client, batches, screen).await,
        ClientCommand::Whoami => start::whoami::whoami(&client, screen).await,
        ClientCommand::Page(options) => start::page::serve(connection, client, &options).await,
        ClientCommand::Round(round) => operate::round::round(&client, round, screen).await,
        ClientCommand::Plan(plan) => operate::plan::plan(&client, plan, screen).await,
        ClientCommand::Why(why) => follow::why::why(&client, why, screen).await,
        ClientCommand::Pause(pause) => operate::pause::pause(&client, pause, screen).await,
        ClientCommand::Resume(resume) => operate::resume::resume(&client, resume, screen).await,
        ClientCommand::Unblock(on) => operate::unblock::unblock(&client, on, screen).await,
        ClientCommand::Accept(accept) => operate::accept::accept(&client, accept, screen).await,
        ClientCommand::Abort(ending) => operate::abort::abort(&client, ending, screen).await,
        ClientCommand::Requeue(ending) => operate::requeue::requeue(&client, ending, screen).await,
        ClientCommand::Reopen(on) => operate::reopen::reopen(&client, on, screen).await,
        ClientCommand::Recover(recover) => operate::recover::recover(&client, recover, screen).await,
        ClientCommand::Adopt(adopt) => access::adopt::adopt(&client, adopt, screen).await,
        ClientCommand::Drift(which) => access::drift::drift(&client, which, screen).await,
        ClientCommand::Offboard(offboard) => access::offboard::offboard(&client, offboard, screen).await,
        ClientCommand::Unlock(unlock) => access::unlock::unlock(&client, unlock, screen).await,
        ClientCommand::Bind(bind) => access::bind::bind(&client, bind, screen).await,
        ClientCommand::Link(names) => access::link::link(&client, names, screen).await,
        ClientCommand::Unlink(name) => access::unlink::unlink(&client, name, screen).await,
        ClientCommand::Forget(forget) => access::forget::forget(&client, forget, screen).await,
        ClientCommand::Doctor(options) => operate::doctor::doctor(&client, options, screen).await,
        ClientCommand::Audit(audit) => operate::audit::audit(&client, audit, screen).await,
        ClientCommand::Log(wanted) => follow::log::log(&client, wanted, screen).await,
        ClientCommand::Partition(partition) => operate::partition::partition(&client, partition, screen).await,
        ClientCommand::Target(target) => operate::target::target(&client, target, screen).await,
    }
}
