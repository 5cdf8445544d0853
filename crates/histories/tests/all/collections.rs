//! Compares the algorithms for sets and queues with the general search.

use splitbrain_histories::objects::{Object, Options};
use test_support::random::Rng;

use super::{checked, verdict};

/// Returns a short history of four clients with timeouts, failures, drains and wrong answers.
fn history(object: Object, repeats: bool, rng: &mut Rng) -> String {
    let mut text = String::new();
    let mut state = Vec::<usize>::new();
    let mut clients: [Option<(&str, usize, Option<String>)>; 4] = Default::default();
    let is_set = object == Object::Set;
    for step in 0..36 {
        let process = rng.below(4);
        match clients[process].take() {
            None => {
                let queue = ["enqueue", "enqueue", "enqueue", "dequeue", "dequeue", "drain"];
                let f = rng.pick(if is_set { &["add", "read"][..] } else { &queue });
                let value = if repeats { rng.below(4) } else { step };
                text += &format!("{process} :invoke :{f} {value}\n");
                clients[process] = Some((f, value, None));
            }
            Some((f, ..)) if rng.below(14) == 0 => {
                text += &format!("{process} :{} :{f} nil\n", rng.pick(&["info", "info", "fail"]));
            }
            Some((f, value, None)) => {
                let mut seen = state.clone();
                if rng.below(6) == 0 && !seen.is_empty() {
                    seen.swap_remove(rng.below(seen.len()));
                }
                let answer = match f {
                    "dequeue" => seen.first().map_or("nil".to_string(), usize::to_string),
                    "read" | "drain" => format!("{seen:?}"),
                    _ => "nil".to_string(),
                };
                match f {
                    "dequeue" if rng.below(12) > 0 => {
                        state.retain(|member| Some(member) != seen.first())
                    }
                    "drain" => state.clear(),
                    "enqueue" => state.push(value),
                    "add" if !state.contains(&value) => state.push(value),
                    _ => {}
                }
                clients[process] = Some((f, value, Some(answer)));
            }
            Some((f, _, Some(answer))) => text += &format!("{process} :ok :{f} {answer}\n"),
        }
    }
    text
}

#[test]
fn sets_and_queues_get_the_verdict_of_the_general_search() {
    let mut rng = Rng::new(7);
    let rounds = test_support::effort::by_size(80, 80, 2_000);
    for object in [Object::Set, Object::Queue, Object::UnorderedQueue] {
        let mut options = Options::default();
        options.object = Some(object);
        // Failed operations change no verdict, and make a history too long for the search.
        let f = if object == Object::Set { "read" } else { "dequeue" };
        let padding = format!("9 :invoke :{f} nil\n9 :fail :{f} nil\n").repeat(33);
        let (mut holding, mut violated) = (0, 0);
        for round in 0..rounds {
            let repeats = round % 4 == 0;
            let text = history(object, repeats, &mut rng);
            let searched = checked(&text, &options);
            let direct = checked(&(text.clone() + &padding), &options);
            assert_eq!(verdict(&direct), verdict(&searched), "{object:?}\n{text}");
            if direct.looked.states == 0 && searched.looked.states > 0 {
                holding += usize::from(verdict(&direct) == "holds");
                violated += usize::from(verdict(&direct) == "violated");
            }
        }
        assert!(
            holding > rounds / 4 && violated > rounds / 40,
            "{object:?}: {holding}, {violated}"
        );
    }
}

#[test]
fn long_sets_and_queues_need_no_search() {
    let completed = |f: &str, input: &str, output: &str| {
        format!("0 :invoke :{f} {input}\n0 :ok :{f} {output}\n")
    };
    let members: Vec<usize> = (0..2_000).collect();
    let adds: String =
        members.iter().map(|member| completed("add", &member.to_string(), "nil")).collect();
    let pair = |index: usize| {
        let (one, other) = (2 * index, 2 * index + 1);
        format!(
            "1 :invoke :enqueue {one}\n{}1 :ok :enqueue nil\n",
            completed("enqueue", &other.to_string(), "nil")
        )
    };
    let enqueues: String = (0..1_000).map(pair).collect();
    let dequeues = |flip: usize| -> String {
        members
            .iter()
            .map(|member| completed("dequeue", "nil", &(member ^ flip).to_string()))
            .collect()
    };
    for (text, expected) in [
        (adds.clone() + &completed("read", "nil", &format!("{members:?}")), "holds"),
        (adds + &completed("read", "nil", &format!("{:?}", &members[1..])), "violated"),
        (enqueues.clone() + &dequeues(1), "holds"),
        (enqueues + &dequeues(2), "violated"),
    ] {
        let result = checked(&text, &Options::default());
        assert_eq!((verdict(&result), result.looked.states), (expected, 0));
    }
}
