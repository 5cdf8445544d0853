//! Tests the grader with answers to the lessons. Correct answers must pass, including unusual
//! ones, and wrong or trivial answers must fail.

use std::collections::BTreeSet;

use exercises::lesson_1::{General, Name, Plan};
use exercises::lesson_2::Fence;
use exercises::lesson_3::{Role, Server, Voter};
use exercises::lesson_4::{Paxos, Proposal, Value};
use exercises::lesson_5::Raft;
use exercises::lesson_6::{Changes, Members};
use exercises::lesson_7::{Counter, Known};
use exercises::lesson_8::Rules;
use exercises::lesson_9::View;
use exercises::{
    grade, lesson_1, lesson_2, lesson_3, lesson_4, lesson_5, lesson_6, lesson_7, lesson_8,
    lesson_9, table,
};
use serde_json::Value as Json;
use splitbrain::catalog::AnyModel;
use splitbrain::{NodeId, data};

/// Defines a type for each answer, and implements the exercise's trait for it.
macro_rules! answers {
    ($exercise:ident: $($name:ident { $($functions:tt)* })*) => {
        $(
            #[data]
            struct $name;
            impl $exercise for $name { $($functions)* }
        )*
    };
}

#[track_caller]
fn assert_correct(exercise: impl AnyModel) {
    let grade = grade(&exercise);
    assert!(grade.is_correct(), "{}", grade.description());
}

/// Asserts that the grader rejects an answer, and pins its feedback.
#[track_caller]
fn assert_wrong(exercise: impl AnyModel) {
    let grade = grade(&exercise);
    assert!(!grade.is_correct());
    test_support::golden::pin(&grade.description());
}

answers! { Plan:
    TwoMessengers {
        fn decides(alice: &mut General) -> usize { alice.attacks = true; 2 }
        fn hears(general: &mut General) -> usize { general.attacks = true; 0 }
    }
    TwoAnswers {
        fn decides(_: &mut General) -> usize { 1 }
        fn hears(general: &mut General) -> usize {
            general.attacks = true;
            if general.name == Name::Bob { 2 } else { 0 }
        }
    }
    OneAnswer {
        fn decides(_: &mut General) -> usize { 1 }
        fn hears(general: &mut General) -> usize {
            general.attacks = true;
            if general.name == Name::Bob { 1 } else { 0 }
        }
    }
    AnswerToTheAnswer {
        fn decides(_: &mut General) -> usize { 1 }
        fn hears(general: &mut General) -> usize {
            general.attacks = general.name == Name::Alice || general.heard == 2;
            if general.heard == 1 { 1 } else { 0 }
        }
    }
    StayAtHome {
        fn decides(_: &mut General) -> usize { 3 }
        fn hears(_: &mut General) -> usize { 0 }
    }
    NeverQuiet {
        fn decides(alice: &mut General) -> usize { alice.attacks = true; 2 }
        fn hears(general: &mut General) -> usize { general.attacks = true; 2 }
    }
    Retreats {
        fn decides(alice: &mut General) -> usize { alice.attacks = true; 3 }
        fn hears(general: &mut General) -> usize {
            general.attacks = general.name == Name::Bob && general.heard < 3;
            if general.name == Name::Bob && general.heard == 3 { 2 } else { 0 }
        }
    }
}

#[test]
fn two_generals() {
    assert_correct(lesson_1::exercise::<TwoMessengers>());
    assert_correct(lesson_1::exercise::<TwoAnswers>());
    assert_wrong(lesson_1::exercise::<OneAnswer>());
    assert_wrong(lesson_1::exercise::<AnswerToTheAnswer>());
    assert_wrong(lesson_1::exercise::<StayAtHome>());
    assert_wrong(lesson_1::exercise::<NeverQuiet>());
    assert_wrong(lesson_1::exercise::<Retreats>());
}

answers! { Fence:
    Compares {
        fn takes(memory: &mut u8, token: u8) -> bool {
            if token < *memory {
                return false;
            }
            *memory = token;
            true
        }
    }
    TakesTheGreater {
        fn takes(memory: &mut u8, token: u8) -> bool {
            *memory = token.max(*memory);
            *memory == token
        }
    }
    Forgets {
        fn takes(memory: &mut u8, token: u8) -> bool { token >= *memory }
    }
    OneWriteEach {
        fn takes(memory: &mut u8, token: u8) -> bool {
            let takes = token > *memory;
            *memory = token.max(*memory);
            takes
        }
    }
    TakesNothing {
        fn takes(_: &mut u8, _: u8) -> bool { false }
    }
    TwoBits {
        fn takes(memory: &mut u8, token: u8) -> bool { Compares::takes(memory, token % 4) }
    }
}

#[test]
fn fences() {
    assert_correct(lesson_2::exercise::<Compares>());
    assert_correct(lesson_2::exercise::<TakesTheGreater>());
    assert_wrong(lesson_2::exercise::<Forgets>());
    assert_wrong(lesson_2::exercise::<OneWriteEach>());
    assert_wrong(lesson_2::exercise::<TakesNothing>());
    assert_wrong(lesson_2::exercise::<TwoBits>());
}

/// Grants one vote per term, as Raft does.
fn once_a_term(server: &mut Server, term: u8, candidate: NodeId) -> bool {
    if term > server.term {
        server.term = term;
        server.voted_for = None;
    }
    if term < server.term || server.voted_for.is_some_and(|other| other != candidate) {
        return false;
    }
    server.voted_for = Some(candidate);
    true
}

answers! { Voter:
    OnceATerm {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server {
            Server { term: crashed.term, voted_for: crashed.voted_for, ..Server::default() }
        }
    }
    OnlyLaterTerms {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            let votes = term > server.term;
            if votes {
                server.term = term;
                server.voted_for = Some(candidate);
            }
            votes
        }
        fn after_crash(crashed: &Server) -> Server { crashed.clone() }
    }
    SkipsATerm {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server {
            Server { term: crashed.term + 1, ..Server::default() }
        }
    }
    ForgetsAll {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            once_a_term(server, term, candidate)
        }
        fn after_crash(_: &Server) -> Server { Server::default() }
    }
    ForgetsItsVote {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server {
            Server { term: crashed.term, ..Server::default() }
        }
    }
    AnyOtherTerm {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            let votes = term != server.term;
            if votes {
                server.term = term;
                server.voted_for = Some(candidate);
            }
            votes
        }
        fn after_crash(crashed: &Server) -> Server { crashed.clone() }
    }
    OnceForAll {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            server.voted_for.is_none() && once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server { crashed.clone() }
    }
    NeverVotes {
        fn votes(_: &mut Server, _: u8, _: NodeId) -> bool { false }
        fn after_crash(crashed: &Server) -> Server { crashed.clone() }
    }
    HasAFavourite {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            candidate == NodeId(0) && once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server { crashed.clone() }
    }
    NeverRecordsItsVote {
        fn votes(server: &mut Server, term: u8, _: NodeId) -> bool {
            let votes = term > server.term;
            server.term = term.max(server.term);
            votes
        }
        fn after_crash(crashed: &Server) -> Server { OnceATerm::after_crash(crashed) }
    }
    RestartsAsLeader {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server { Server { role: Role::Leader, ..crashed.clone() } }
    }
    OnlyFollowersVote {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            server.role == Role::Follower && once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server { OnceATerm::after_crash(crashed) }
    }
    OnlyTwoTerms {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            term <= 2 && once_a_term(server, term, candidate)
        }
        fn after_crash(crashed: &Server) -> Server { OnceATerm::after_crash(crashed) }
    }
    RestartsInTerm100 {
        fn votes(server: &mut Server, term: u8, candidate: NodeId) -> bool {
            once_a_term(server, term, candidate)
        }
        fn after_crash(_: &Server) -> Server { Server { term: 100, ..Server::default() } }
    }
}

#[test]
fn voters() {
    assert_correct(lesson_3::exercise::<OnceATerm>());
    assert_correct(lesson_3::exercise::<OnlyLaterTerms>());
    assert_correct(lesson_3::exercise::<SkipsATerm>());
    assert_wrong(lesson_3::exercise::<ForgetsAll>());
    assert_wrong(lesson_3::exercise::<ForgetsItsVote>());
    assert_wrong(lesson_3::exercise::<AnyOtherTerm>());
    assert_wrong(lesson_3::exercise::<OnceForAll>());
    assert_wrong(lesson_3::exercise::<NeverVotes>());
    assert_wrong(lesson_3::exercise::<HasAFavourite>());
    assert_wrong(lesson_3::exercise::<NeverRecordsItsVote>());
    assert_wrong(lesson_3::exercise::<RestartsAsLeader>());
    assert_wrong(lesson_3::exercise::<OnlyFollowersVote>());
    assert_wrong(lesson_3::exercise::<OnlyTwoTerms>());
    assert_wrong(lesson_3::exercise::<RestartsInTerm100>());
}

answers! { Paxos:
    OfTheHighest {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            let highest = accepted.iter().max_by_key(|proposal| proposal.ballot);
            highest.map_or(own, |proposal| proposal.value)
        }
    }
    OnlyAsPromised {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot == promised }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            let mut sorted = accepted.to_vec();
            sorted.sort();
            sorted.last().map_or(own, |proposal| proposal.value)
        }
    }
    BreaksPromises {
        fn accepts(_: u8, _: u8) -> bool { true }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            OfTheHighest::proposes(own, accepted)
        }
    }
    ItsOwn {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised }
        fn proposes(own: Value, _: &[Proposal]) -> Value { own }
    }
    TheFirstReported {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            accepted.first().map_or(own, |proposal| proposal.value)
        }
    }
    AcceptsOnlyAbove {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot > promised }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            OfTheHighest::proposes(own, accepted)
        }
    }
    AcceptsNothing {
        fn accepts(_: u8, _: u8) -> bool { false }
        fn proposes(own: Value, _: &[Proposal]) -> Value { own }
    }
    AlwaysRed {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised }
        fn proposes(_: Value, _: &[Proposal]) -> Value { Value::Red }
    }
    TheGreatestValue {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            accepted.iter().map(|proposal| proposal.value).max().unwrap_or(own)
        }
    }
    ItsOwnIfReported {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            let is_reported = accepted.iter().any(|proposal| proposal.value == own);
            if is_reported { own } else { OfTheHighest::proposes(own, accepted) }
        }
    }
    RefusesBallot2 {
        fn accepts(promised: u8, ballot: u8) -> bool { ballot >= promised && ballot != 2 }
        fn proposes(own: Value, accepted: &[Proposal]) -> Value {
            OfTheHighest::proposes(own, accepted)
        }
    }
}

#[test]
fn one_value() {
    assert_correct(lesson_4::exercise::<OfTheHighest>());
    assert_correct(lesson_4::exercise::<OnlyAsPromised>());
    assert_wrong(lesson_4::exercise::<BreaksPromises>());
    assert_wrong(lesson_4::exercise::<ItsOwn>());
    assert_wrong(lesson_4::exercise::<TheFirstReported>());
    assert_wrong(lesson_4::exercise::<AcceptsOnlyAbove>());
    assert_wrong(lesson_4::exercise::<AcceptsNothing>());
    assert_wrong(lesson_4::exercise::<AlwaysRed>());
    assert_wrong(lesson_4::exercise::<TheGreatestValue>());
    assert_wrong(lesson_4::exercise::<ItsOwnIfReported>());
    assert_wrong(lesson_4::exercise::<RefusesBallot2>());
}

/// Compares logs by their last terms, and then by their lengths.
fn is_up_to_date(mine: &[u8], candidate: &[u8]) -> bool {
    (candidate.last(), candidate.len()) >= (mine.last(), mine.len())
}

answers! { Raft:
    OwnTerm {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { is_up_to_date(mine, candidate) }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            let last = (0..log.len()).rev().find(|&index| log[index] == term && copies[index] >= 2);
            last.map_or(0, |index| index + 1)
        }
    }
    OrHeldByAll {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { is_up_to_date(mine, candidate) }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            let all = copies.iter().take_while(|&&copies| copies == 3).count();
            all.max(OwnTerm::commits(log, copies, term))
        }
    }
    CountsCopies {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { is_up_to_date(mine, candidate) }
        fn commits(_: &[u8], copies: &[usize], _: u8) -> usize {
            copies.iter().take_while(|&&copies| copies >= 2).count()
        }
    }
    TheLongerLog {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { candidate.len() >= mine.len() }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            OwnTerm::commits(log, copies, term)
        }
    }
    TheLaterEnd {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { candidate.last() >= mine.last() }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            OwnTerm::commits(log, copies, term)
        }
    }
    CommitsNothing {
        fn votes(_: &[u8], _: &[u8]) -> bool { true }
        fn commits(_: &[u8], _: &[usize], _: u8) -> usize { 0 }
    }
    WaitsForAll {
        fn votes(_: &[u8], _: &[u8]) -> bool { true }
        fn commits(_: &[u8], copies: &[usize], _: u8) -> usize {
            copies.iter().take_while(|&&copies| copies == 3).count()
        }
    }
    IndexForCount {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { is_up_to_date(mine, candidate) }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            OwnTerm::commits(log, copies, term).saturating_sub(1)
        }
    }
    ExactlyTwoCopies {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { is_up_to_date(mine, candidate) }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            let last = (0..log.len()).rfind(|&index| log[index] == term && copies[index] == 2);
            last.map_or(0, |index| index + 1)
        }
    }
    TermAndLength {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool {
            candidate.last() >= mine.last() && candidate.len() >= mine.len()
        }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            OwnTerm::commits(log, copies, term)
        }
    }
    EqualLogs {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool { candidate == mine }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            OwnTerm::commits(log, copies, term)
        }
    }
    WeighsTheTerm {
        fn votes(mine: &[u8], candidate: &[u8]) -> bool {
            let score = |log: &[u8]| log.last().map_or(0, |&term| 10 * usize::from(term)) + log.len();
            score(candidate) >= score(mine)
        }
        fn commits(log: &[u8], copies: &[usize], term: u8) -> usize {
            OwnTerm::commits(log, copies, term)
        }
    }
}

#[test]
fn many_values() {
    assert_correct(lesson_5::exercise::<OwnTerm>());
    assert_correct(lesson_5::exercise::<OrHeldByAll>());
    // Figure 8.
    let figure_8 = grade(&lesson_5::exercise::<CountsCopies>());
    assert_eq!(figure_8.report.counterexamples[0].steps, 8, "{}", figure_8.description());
    assert_wrong(lesson_5::exercise::<TheLongerLog>());
    assert_wrong(lesson_5::exercise::<TheLaterEnd>());
    assert_wrong(lesson_5::exercise::<CommitsNothing>());
    assert_wrong(lesson_5::exercise::<WaitsForAll>());
    assert_wrong(lesson_5::exercise::<IndexForCount>());
    assert_wrong(lesson_5::exercise::<ExactlyTwoCopies>());
    assert_wrong(lesson_5::exercise::<TermAndLength>());
    assert_wrong(lesson_5::exercise::<EqualLogs>());
    assert_wrong(lesson_5::exercise::<WeighsTheTerm>());
}

answers! { Changes:
    OneAtATime {
        fn may_follow(now: &Members, next: &Members, heard: bool) -> bool {
            heard && now.symmetric_difference(next).count() == 1
        }
    }
    WhatMeets {
        fn may_follow(now: &Members, next: &Members, heard: bool) -> bool {
            // Two majorities must overlap if together they outnumber the servers.
            let majority = |item: &Members| item.len() / 2 + 1;
            let both: BTreeSet<_> = now.union(next).collect();
            heard && majority(now) + majority(next) > both.len()
        }
    }
    DoesNotWait {
        fn may_follow(now: &Members, next: &Members, _: bool) -> bool {
            now.symmetric_difference(next).count() == 1
        }
    }
    AnyOnceHeard {
        fn may_follow(_: &Members, _: &Members, heard: bool) -> bool { heard }
    }
    NoChange {
        fn may_follow(_: &Members, _: &Members, _: bool) -> bool { false }
    }
    OnlyMore {
        fn may_follow(now: &Members, next: &Members, heard: bool) -> bool {
            now.is_subset(next) && OneAtATime::may_follow(now, next, heard)
        }
    }
    AnyFromFive {
        fn may_follow(now: &Members, next: &Members, heard: bool) -> bool {
            heard && now.len() >= 5 || OneAtATime::may_follow(now, next, heard)
        }
    }
}

#[test]
fn members() {
    assert_correct(lesson_6::exercise::<OneAtATime>());
    assert_correct(lesson_6::exercise::<WhatMeets>());
    assert_wrong(lesson_6::exercise::<DoesNotWait>());
    assert_wrong(lesson_6::exercise::<AnyOnceHeard>());
    assert_wrong(lesson_6::exercise::<NoChange>());
    assert_wrong(lesson_6::exercise::<OnlyMore>());
    assert_wrong(lesson_6::exercise::<AnyFromFive>());
}

/// Increments the replica's own count.
fn own(known: &mut Known, me: usize) {
    known[me] += 1;
}

fn sum(known: &Known) -> u8 {
    known.iter().sum()
}

answers! { Counter:
    OneNumberEach {
        fn like(known: &mut Known, me: usize) { own(known, me) }
        fn merge(known: &mut Known, copy: &Known) {
            (0..3).for_each(|item| known[item] = known[item].max(copy[item]));
        }
        fn total(known: &Known) -> u8 { sum(known) }
    }
    InAnotherOrder {
        fn like(known: &mut Known, me: usize) { known[2 - me] += 1 }
        fn merge(known: &mut Known, copy: &Known) { OneNumberEach::merge(known, copy) }
        fn total(known: &Known) -> u8 { sum(known) }
    }
    AddsCopies {
        fn like(known: &mut Known, me: usize) { own(known, me) }
        fn merge(known: &mut Known, copy: &Known) { (0..3).for_each(|item| known[item] += copy[item]) }
        fn total(known: &Known) -> u8 { sum(known) }
    }
    TakesTheLarger {
        fn like(known: &mut Known, me: usize) { own(known, me) }
        fn merge(known: &mut Known, copy: &Known) {
            if sum(copy) > sum(known) {
                *known = *copy;
            }
        }
        fn total(known: &Known) -> u8 { sum(known) }
    }
    LeavesOneOut {
        fn like(known: &mut Known, me: usize) { own(known, me) }
        fn merge(known: &mut Known, copy: &Known) { OneNumberEach::merge(known, copy) }
        fn total(known: &Known) -> u8 { known[0] + known[1] }
    }
    CountsNothing {
        fn like(_: &mut Known, _: usize) {}
        fn merge(_: &mut Known, _: &Known) {}
        fn total(_: &Known) -> u8 { 0 }
    }
    CountsOneLike {
        fn like(known: &mut Known, me: usize) { known[me] = if me == 0 { known[0] + 1 } else { 1 } }
        fn merge(known: &mut Known, copy: &Known) { OneNumberEach::merge(known, copy) }
        fn total(known: &Known) -> u8 { sum(known) }
    }
    OneBitEach {
        fn like(known: &mut Known, me: usize) { known[me] = known[me] << 1 | 1 }
        fn merge(known: &mut Known, copy: &Known) { OneNumberEach::merge(known, copy) }
        fn total(known: &Known) -> u8 { sum(&known.map(|bits| bits.count_ones() as u8)) }
    }
}

#[test]
fn counters() {
    assert_correct(lesson_7::exercise::<OneNumberEach>());
    assert_correct(lesson_7::exercise::<InAnotherOrder>());
    assert_wrong(lesson_7::exercise::<AddsCopies>());
    assert_wrong(lesson_7::exercise::<TakesTheLarger>());
    assert_wrong(lesson_7::exercise::<LeavesOneOut>());
    assert_wrong(lesson_7::exercise::<CountsNothing>());
    assert_wrong(lesson_7::exercise::<CountsOneLike>());
    assert_wrong(lesson_7::exercise::<OneBitEach>());
}

answers! { Rules:
    NoneMadeNoneLost {
        fn always(anna: u8, ben: u8) -> bool { anna + ben <= 10 }
        fn at_rest(anna: u8, ben: u8) -> bool { anna + ben == 10 }
    }
    NeverEleven {
        fn always(anna: u8, ben: u8) -> bool { anna + ben != 11 }
        fn at_rest(anna: u8, ben: u8) -> bool { anna + ben > 9 }
    }
    TenAtAnyTime {
        fn always(anna: u8, ben: u8) -> bool { anna + ben == 10 }
        fn at_rest(_: u8, _: u8) -> bool { true }
    }
    OnlyAtRest {
        fn always(_: u8, _: u8) -> bool { true }
        fn at_rest(anna: u8, ben: u8) -> bool { anna + ben == 10 }
    }
    OnlyNoneMade {
        fn always(anna: u8, ben: u8) -> bool { anna + ben <= 10 }
        fn at_rest(_: u8, _: u8) -> bool { true }
    }
    NothingIsWell {
        fn always(_: u8, _: u8) -> bool { false }
        fn at_rest(_: u8, _: u8) -> bool { false }
    }
    SevenToTen {
        fn always(anna: u8, ben: u8) -> bool { (7..=10).contains(&(anna + ben)) }
        fn at_rest(anna: u8, ben: u8) -> bool { anna + ben == 10 }
    }
    WatchesOnlyBen {
        fn always(anna: u8, ben: u8) -> bool { anna + ben <= 10 || ben <= 5 }
        fn at_rest(anna: u8, ben: u8) -> bool { anna + ben == 10 }
    }
}

#[test]
fn rules() {
    assert_correct(lesson_8::exercise::<NoneMadeNoneLost>());
    assert_correct(lesson_8::exercise::<NeverEleven>());
    assert_wrong(lesson_8::exercise::<TenAtAnyTime>());
    assert_wrong(lesson_8::exercise::<OnlyAtRest>());
    assert_wrong(lesson_8::exercise::<OnlyNoneMade>());
    assert_wrong(lesson_8::exercise::<NothingIsWell>());
    assert_wrong(lesson_8::exercise::<SevenToTen>());
    assert_wrong(lesson_8::exercise::<WatchesOnlyBen>());
}

answers! { View:
    OwnedUntilReceived {
        fn balances(anna: u8, in_flight: u8, ben: u8) -> (u8, u8) { (anna + in_flight, ben) }
    }
    OwnedOnceSent {
        fn balances(anna: u8, in_flight: u8, ben: u8) -> (u8, u8) { (anna, in_flight + ben) }
    }
    OwnedByNobody {
        fn balances(anna: u8, _: u8, ben: u8) -> (u8, u8) { (anna, ben) }
    }
    NothingMoves {
        fn balances(_: u8, _: u8, _: u8) -> (u8, u8) { (3, 0) }
    }
    StartsWrong {
        fn balances(_: u8, _: u8, _: u8) -> (u8, u8) { (0, 3) }
    }
}

#[test]
fn views() {
    assert_correct(lesson_9::exercise::<OwnedUntilReceived>());
    assert_wrong(lesson_9::exercise::<OwnedOnceSent>());
    assert_wrong(lesson_9::exercise::<OwnedByNobody>());
    assert_wrong(lesson_9::exercise::<StartsWrong>());
    assert!(!grade(&lesson_9::exercise::<NothingMoves>()).is_correct());
}

#[test]
fn the_table_is_json() {
    let grades =
        [grade(&lesson_3::exercise::<OnceATerm>()), grade(&lesson_3::exercise::<ForgetsAll>())];
    let table: Json = serde_json::from_str(&table(&grades)).expect("JSON");
    assert_eq!((&table[0]["solved"], &table[0]["steps"]), (&true.into(), &0.into()));
    assert_eq!((&table[1]["solved"], &table[1]["exercise"]), (&false.into(), &"lesson_3".into()));
    assert_eq!(table[1]["says"], grades[1].description());
}

#[test]
fn every_exercise_is_unsolved_at_first() {
    let catalog = exercises::all();
    let solved = catalog.models().map(grade).filter(|grade| grade.is_correct());
    assert_eq!(solved.map(|grade| grade.exercise).collect::<Vec<_>>(), [""; 0]);
}
