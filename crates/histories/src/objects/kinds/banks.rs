//! Banks.

use splitbrain_invariants::{Bank, BankOperation, BankOutput, Keyed};

use super::{Atom, Atoms, Kind, Output, Parsed, Request, check_success, found};
use crate::ParseError;
use crate::calls::Call;
use crate::datum::Datum;
use crate::function::Function;
use crate::objects::{Object, unknown_operation};

/// Accounts that money moves between.
pub(in crate::objects) struct Banks {
    /// The initial balances.
    initial: Bank<Atom>,
}

impl Banks {
    pub(in crate::objects) fn new(initial: Option<&Datum>, atoms: &mut Atoms) -> Parsed<Banks> {
        let message = "a bank needs its initial balances: --initial '{0 10, 1 10}'";
        let initial = initial.and_then(|initial| balances(initial, atoms));
        initial.map(|initial| Banks { initial }).ok_or_else(|| ParseError::in_file(message))
    }
}

/// Parses a map of balances.
fn balances(value: &Datum, atoms: &mut Atoms) -> Option<Bank<Atom>> {
    let Datum::Map(fields) = value else { return None };
    let balance = |(account, balance): &(Datum, Datum)| match balance {
        Datum::Int(balance) => Some((account_of(account, atoms), *balance)),
        _ => None,
    };
    fields.iter().map(balance).collect::<Option<Vec<_>>>().map(Bank::new)
}

/// Interns an account name. JSON keys are strings, so numeric ones are parsed.
fn account_of(name: &Datum, atoms: &mut Atoms) -> Atom {
    let Datum::Text(text) = name else { return atoms.intern(name) };
    atoms.intern(&text.parse().map_or_else(|_| name.clone(), Datum::Int))
}

impl Kind for Banks {
    type Spec = Keyed<Atom, Bank<Atom>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(self.initial.clone())
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        if call.function == Function::Read {
            return Ok(Request::new((key, BankOperation::Read), "read"));
        }
        if call.function != Function::Transfer {
            return Err(unknown_operation(Object::Bank, call));
        }
        let field = |name| call.value.field(name);
        let (Some(from), Some(to), Some(Datum::Int(amount))) =
            (field("from"), field("to"), field("amount"))
        else {
            let message = format!(
                "a transfer needs two accounts and a whole number: {{:from 0, :to 1, :amount 5}}; \
                 found {}",
                call.value
            );
            return Err(call.request_error(message));
        };
        let text = format!("transfer {amount} from {from} to {to}");
        let (from, to) = (account_of(from, atoms), account_of(to, atoms));
        let operation = BankOperation::Transfer { from, to, amount: *amount };
        Ok(Request::new((key, operation), text))
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        if call.function != Function::Read {
            check_success(call)?;
            return Ok(Some(BankOutput::Transferred));
        }
        let Some(bank) = call.response().and_then(|value| balances(value, atoms)) else {
            let needs = "the integer balance of each account as its value: {0 10, 1 10}";
            let message = format!("a read of a bank needs {needs}; found {}", found(call));
            return Err(call.response_error(message));
        };
        Ok(Some(BankOutput::Balances(bank.balances().clone())))
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        text(state.object(&key), atoms)
    }

    fn format_output(&self, output: &BankOutput<Atom>, atoms: &Atoms) -> String {
        match output {
            BankOutput::Balances(balances) => text(&Bank::new(balances.clone()), atoms),
            BankOutput::Transferred => "done".to_string(),
        }
    }
}

/// Formats the balances and their total, which usually reveals the bug.
fn text(bank: &Bank<Atom>, atoms: &Atoms) -> String {
    let entries = bank.balances().iter();
    let entries =
        entries.map(|(account, balance)| (atoms.value(*account).clone(), Datum::Int(*balance)));
    let total: i64 = bank.balances().values().fold(0, |total, one| total.wrapping_add(*one));
    format!("{} (total {total})", Datum::map(entries.collect()))
}
