//! Statements of a transaction that travel together: its reads, and its last writes.

use mysql_async::prelude::FromRow;
use mysql_async::{Error as MysqlError, Params};

use super::{Answers, BEGIN, COMMIT, Commits, Ended, Phase, Point, Statement, Trip, Tx};
use crate::error::{StoreError, code, duplicate_key_name};
use crate::packet::{self, StatementResult, statement_name};

/// A packet is sent before it gets larger than this, which is well below the server's default limit of 16 MiB.
const BYTES_MAX: usize = 4 * 1024 * 1024;

/// Statements to send: the text for the server, and the text that an error names.
#[derive(Default)]
struct Packet {
    texts: Vec<String>,
    of: Vec<&'static str>,
    bytes: usize,
}

impl Packet {
    fn push(&mut self, text: String, of: &'static str) {
        self.bytes += text.len();
        self.texts.push(text);
        self.of.push(of);
    }
}

/// The server's answer to one of several statements.
type Refusal = (&'static str, MysqlError);
type Sent = Result<Vec<StatementResult>, Refusal>;

/// Whether COMMIT follows the statements of a packet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PacketEnd {
    Commit,
    StaysOpen,
}

impl Tx<'_> {
    /// Sends plain reads in one round trip, before BEGIN, and returns the rows of each. Each read sees the commits before it, so the reads
    /// may see different states.
    pub async fn look(&mut self, trip: Trip) -> Result<Answers, StoreError> {
        self.answers(Packet::default(), trip).await
    }

    /// As [`Tx::look`], for a single read.
    pub(crate) async fn look_one<T: FromRow>(&mut self, sql: &'static str, params: impl Into<Params> + Send) -> Result<Vec<T>, StoreError> {
        let mut trip = Trip::default();
        let rows = trip.read(sql, params);
        self.look(trip).await?.take(rows)
    }

    /// Runs statements in one trip, with BEGIN if the transaction has not begun. Returns the rows of each.
    pub(crate) async fn together(&mut self, trip: Trip) -> Result<Answers, StoreError> {
        let packet = self.open_packet();
        self.answers(packet, trip).await
    }

    /// Opens the transaction. The packet starts with BEGIN if the transaction has not begun.
    fn open_packet(&mut self) -> Packet {
        if self.open() { Packet { texts: vec![BEGIN.to_owned()], of: vec![BEGIN], bytes: BEGIN.len() } } else { Packet::default() }
    }

    async fn answers(&mut self, packet: Packet, trip: Trip) -> Result<Answers, StoreError> {
        let of_begin = packet.texts.len();
        let asked: Vec<&'static str> = trip.statements.iter().map(|(sql, _)| *sql).collect();

        let sent = self.send(packet, trip.statements, PacketEnd::StaysOpen).await?;
        let answers = sent.map_err(|(sql, error)| self.fail(sql, error))?;
        let rows = answers.into_iter().skip(of_begin).map(|answer| answer.rows);
        Ok(Answers::new(asked.into_iter().zip(rows)))
    }

    /// Sends the transaction's last statements and its COMMIT as one packet, with BEGIN if it has not begun. This needs one round trip, so
    /// no lock is held during a second one. After the first failed statement, neither the other statements nor COMMIT run. The numbers of
    /// changed rows are not read before COMMIT, so [`packet::EXPECT_CHANGED`] follows each write with a guard that may be false. After this
    /// the transaction decides to commit.
    pub async fn end(&mut self, last: Vec<Statement>) -> Result<Ended, StoreError> {
        Ok(self.end_with_answers(last).await?.0)
    }

    /// As [`Tx::end`], with the answer to each statement of the packet.
    pub(crate) async fn end_with_answers(&mut self, last: Vec<Statement>) -> Result<(Ended, Vec<StatementResult>), StoreError> {
        let packet = self.open_packet();
        let commits = self.commits != Commits::Later;
        let end = if commits { PacketEnd::Commit } else { PacketEnd::StaysOpen };
        let ended = self.send(packet, last, end).await?;
        match ended {
            Ok(answers) => {
                self.phase = if commits { Phase::Committed } else { Phase::Open };
                Ok((Ended::Committed, answers))
            }
            Err((_, MysqlError::Server(server))) if server.code == code::DUPLICATE_KEY => {
                self.phase = Phase::Open;
                Ok((Ended::Duplicate(duplicate_key_name(&server.message).to_owned()), Vec::new()))
            }
            Err((sql, error)) if packet::is_guard_lost(sql, &error) => {
                self.phase = Phase::Open;
                Ok((Ended::GuardLost, Vec::new()))
            }
            Err((sql, error)) if packet::is_out_of_range(&error) => {
                self.phase = Phase::Failed;
                let transaction = self.transaction;
                Err(StoreError::corrupt(format!("{} of {transaction} found other rows than expected: {error}", statement_name(sql))))
            }
            Err((sql, error)) => Err(self.fail(sql, error)),
        }
    }

    async fn add_commit(&mut self, packet: &mut Packet) -> Result<(), StoreError> {
        if let Some(probe) = self.probe {
            let point = Point::BeforeCommit { transaction: self.transaction, statements: self.statements };
            probe.reached(point).await.inspect_err(|_| self.phase = Phase::Failed)?;
        }
        packet.push(COMMIT.to_owned(), COMMIT);
        self.phase = Phase::Committing;
        Ok(())
    }

    /// Sends the packet with these statements. A part is sent earlier whenever the packet is full, or after each statement if a test
    /// watches them.
    async fn send(&mut self, mut packet: Packet, statements: Vec<Statement>, end: PacketEnd) -> Result<Sent, StoreError> {
        self.check_open()?;
        let is_stepwise = self.probe.is_some_and(|probe| probe.is_stepwise());
        let mut answers = Vec::new();
        let mut write = "";
        for (sql, params) in statements {
            let sql = self.reach(sql).await?;
            // The error names the write that changed another number of rows.
            let named = if sql == packet::EXPECT_KEPT { write } else { sql };
            let text = packet::text((sql, params)).inspect_err(|_| self.phase = Phase::Failed)?;
            if packet.bytes + text.len() > BYTES_MAX
                && let Err(refusal) = self.flush(&mut packet, &mut answers).await
            {
                return Ok(Err(refusal));
            }
            packet.push(text, named);
            write = sql;
            if is_stepwise && let Err(refusal) = self.flush(&mut packet, &mut answers).await {
                return Ok(Err(refusal));
            }
        }
        if end == PacketEnd::Commit {
            self.add_commit(&mut packet).await?;
        }
        let flushed = self.flush(&mut packet, &mut answers).await;
        Ok(flushed.map(|()| answers))
    }

    /// Sends the packet, and adds the answer to each of its statements.
    async fn flush(&mut self, packet: &mut Packet, answers: &mut Vec<StatementResult>) -> Result<(), Refusal> {
        let Packet { texts, of, .. } = std::mem::take(packet);
        if !texts.is_empty() {
            answers.extend(packet::run(self.conn, &texts).await.map_err(|(at, error)| (of[at], error))?);
        }
        Ok(())
    }

    /// Sends COMMIT, unless the transaction has sent it with its last statements or is a single statement.
    pub(crate) async fn commit(&mut self) -> Result<(), StoreError> {
        if self.phase == Phase::Committed {
            return Ok(());
        }
        if self.commits == Commits::ByItself {
            return self.check_open();
        }
        self.commit_with(Vec::new()).await
    }

    /// As [`Tx::end`], for writes that cannot lose a race because their rows are locked.
    pub(crate) async fn commit_with(&mut self, last: Vec<Statement>) -> Result<(), StoreError> {
        match self.end(last).await? {
            Ended::Committed => Ok(()),
            Ended::Duplicate(key) => Err(StoreError::corrupt(format!("{} met a duplicate of the key {key}", self.transaction))),
            Ended::GuardLost => Err(StoreError::corrupt(format!("a guard of {} failed for a locked row", self.transaction))),
        }
    }
}
