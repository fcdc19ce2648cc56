//! The texts of a reduced run. Like every scenario, it carries them in both languages.

use crate::scenario::Text;
use crate::sim::command::{ClientId, Command};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;

macro_rules! text {
    ($en:literal, $zh:literal) => {
        Text { en: alloc::fmt::format(format_args!($en)), zh: alloc::fmt::format(format_args!($zh)) }
    };
}

pub(super) fn title(has_harm: bool) -> Text {
    if has_harm {
        text!("A lost write", "丢失的写入")
    } else {
        text!("A violated invariant", "被违反的不变量")
    }
}

pub(super) fn about(faults: usize) -> Text {
    match faults {
        0 => text!("This run needs no fault.", "这次运行不需要故障。"),
        1 => text!("This run needs only one fault.", "这次运行只需要一个故障。"),
        _ => text!("This run has {faults} faults, and needs each of them.", "这次运行有 {faults} 个故障，缺一不可。"),
    }
}

pub(super) fn lost_write(path: &str, writer: ClientId, reader: ClientId, was_confirmed: bool) -> Text {
    let Text { en, zh } = if was_confirmed {
        text!("was told that {path} was created", "已得知 {path} 创建成功")
    } else {
        text!("has read {path}", "读到过 {path}")
    };
    text!(
        "Client {writer} {en}. Nobody deleted it, but client {reader} can't find it.",
        "客户端 {writer} {zh}。没有人删除它，客户端 {reader} 却找不到它。"
    )
}

pub(super) fn passage(commands: &[(u32, Command)]) -> Text {
    let (en, zh): (Vec<_>, Vec<_>) =
        commands.iter().map(|(_, command)| sentence(command)).map(|text| (text.en, text.zh)).unzip();
    Text { en: en.join(" "), zh: zh.concat() }
}

fn sentence(command: &Command) -> Text {
    match command {
        Command::Kill { server } => text!("Server {server} crashed.", "服务器 {server} 崩溃了。"),
        Command::Restart { server } => text!("Server {server} restarted.", "服务器 {server} 重启了。"),
        Command::HealAll => text!("The network was repaired.", "网络恢复了。"),
        Command::Partition { groups } => {
            let sides = groups.iter().map(|group| list(group)).collect::<Vec<_>>().join(" | ");
            text!("The network split into {sides}.", "网络分成了 {sides}。")
        }
        Command::DiskDelay { server, millis } => {
            text!("The disk of server {server} takes {millis} ms longer.", "服务器 {server} 的磁盘慢了 {millis} 毫秒。")
        }
        Command::DiskFail { server } => text!("Server {server} got a disk error.", "服务器 {server} 的磁盘出错了。"),
        Command::Connect { client, server } => {
            text!("Client {client} connected to server {server}.", "客户端 {client} 连接了服务器 {server}。")
        }
        Command::Ask { client, line, .. } => {
            text!("Client {client} sent “{line}”.", "客户端 {client} 发送了“{line}”。")
        }
        Command::ReplaceMembers { client, members } => {
            let members = list(&members.iter().map(|(id, _)| *id).collect::<Vec<_>>());
            text!("Client {client} asked for the members {members}.", "客户端 {client} 请求把成员改为 {members}。")
        }
        // Only the seeds of a sweep have other commands.
        other => text!("Command: {other}.", "命令：{other}。"),
    }
}

fn list(servers: &[ServerId]) -> String {
    servers.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
