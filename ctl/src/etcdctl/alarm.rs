//! `alarm`

use std::io::{self, Write};

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmMember, AlarmRequest, AlarmResponse, AlarmType};
use clap::Subcommand;
use client::Answer;
use prost::Message;

use crate::flags::NoArgs;
use crate::model::failure::Failure;
use crate::output::{MESSAGE, field};
use crate::session::Session;
use crate::session::context::Context;

/// The subcommands of `alarm`.
#[derive(Subcommand, Debug)]
pub enum Alarm {
    /// List all alarms
    List(NoArgs),
    /// Clear all alarms and print the cleared ones
    Disarm(NoArgs),
}

impl Alarm {
    /// Lists or clears alarms.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        context.printer.takes(MESSAGE)?;
        let answer = match &self {
            Self::List(nothing) => {
                nothing.checked("alarm list command accepts no arguments")?;
                ask(&context.session().await?, AlarmAction::Get, AlarmMember::default()).await?
            }
            Self::Disarm(nothing) => {
                nothing.checked("alarm disarm command accepts no arguments")?;
                disarm(&context.session().await?).await?
            }
        };
        Ok(context.printer.answer(&answer, simple, fields)?)
    }
}

async fn disarm(session: &Session) -> Result<Answer<AlarmResponse>, Failure> {
    let mut raised = ask(session, AlarmAction::Get, AlarmMember::default()).await?;
    let mut ended = AlarmResponse::default();
    for alarm in std::mem::take(&mut raised.message.alarms) {
        ended.alarms.extend(ask(session, AlarmAction::Deactivate, alarm).await?.message.alarms);
    }
    // As in etcdctl, the merged response lists only the cleared alarms and has no header.
    Ok(Answer { bytes: ended.encode_to_vec().into(), message: ended, ..raised })
}

/// Sends one alarm request. An empty `alarm` selects all alarms.
pub async fn ask(
    session: &Session,
    action: AlarmAction,
    alarm: AlarmMember,
) -> Result<Answer<AlarmResponse>, Failure> {
    let AlarmMember { member_id, alarm } = alarm;
    Ok(session.ask(&AlarmRequest { action: action.into(), member_id, alarm }).await?)
}

/// The name of an alarm's type, such as `NOSPACE`.
pub fn name(alarm: &AlarmMember) -> &'static str {
    AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |alarm| alarm.as_str_name())
}

fn simple(out: &mut dyn Write, answer: &AlarmResponse) -> io::Result<()> {
    answer
        .alarms
        .iter()
        .try_for_each(|alarm| writeln!(out, "memberID:{} alarm:{} ", alarm.member_id, name(alarm)))
}

fn fields(out: &mut dyn Write, answer: &AlarmResponse) -> io::Result<()> {
    answer.alarms.iter().try_for_each(|alarm| {
        field(out, "MemberID", alarm.member_id)?;
        field(out, "AlarmType", name(alarm))?;
        writeln!(out)
    })
}
